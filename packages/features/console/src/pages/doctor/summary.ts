import { formatCount } from "../../text/format.ts";
import type { Check } from "./diagnosis.ts";

/** Accounts for every check, so that a skipped check is not mistaken for a failed one. */
export function summarizeChecks(checks: readonly Pick<Check, "status">[]): string {
  const passed = checks.filter(({ status }) => status === "ok").length;
  const skipped = checks.filter(({ status }) => status === "not checked").length;
  const failed = checks.length - passed - skipped;
  const parts = [`${passed} of ${formatCount(checks.length, "check")} passed`];
  if (failed > 0) parts.push(`${failed} found problems`);
  if (skipped > 0) parts.push(`${formatCount(skipped, "was", "were")} skipped for lack of data`);
  return `${parts.join("; ")}.`;
}
