/** Runs the history checkers on a history recorded from real processes. */

import { closeSync, mkdtempSync, openSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type CheckReport,
  checkHistory,
  type History,
  historyLines,
  violationsText,
} from "@kvorum/testkit";

const COLLECTED_VIOLATIONS = 5000;
/** The limit applies to each guarantee, so that one cannot hide the others. */
const SHOWN_VIOLATIONS = 10;
/**
 * Tolerance for lease timing checks. Clients and members share one host's clock, but a busy host
 * adds delays.
 */
const LEASE_TOLERANCE_MS = 5;

/**
 * Checks a history. If it has violations and KVORUM_KEEP_FAILED is set, the history is saved to a
 * file that history/main.ts can check again.
 * @throws Error listing the violations.
 */
export function evaluateHistory(
  history: History,
  options: { readonly deliveredThrough: number },
): CheckReport["figures"] {
  const { violations, figures } = checkHistory(history, {
    ...options,
    toleranceMs: LEASE_TOLERANCE_MS,
    maxViolations: COLLECTED_VIOLATIONS,
  });
  if (violations.length === 0) return figures;
  const shown = violationsText(
    [...new Set(violations.map(({ promise }) => promise))].flatMap((promise) =>
      violations.filter((one) => one.promise === promise).slice(0, SHOWN_VIOLATIONS),
    ),
  );
  const isKept = (process.env["KVORUM_KEEP_FAILED"] ?? "") !== "";
  const place = isKept ? ` in ${saveHistory(history)}` : "";
  throw new Error(`${violations.length} violations${place}:\n${shown}`);
}

function saveHistory(history: History): string {
  const path = join(mkdtempSync(join(tmpdir(), "kvorum-history-")), "history.jsonl");
  const file = openSync(path, "w");
  for (const line of historyLines(history)) writeSync(file, `${line}\n`);
  closeSync(file);
  return path;
}
