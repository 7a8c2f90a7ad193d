/** Validates the values that are already stored. */

import { bytesToText, utf8ToBytes } from "@kvorum/base";
import { count } from "@kvorum/command-kit";
import { ofPrefix } from "@kvorum/feature-kit";
import { entriesAt, hasLease, type Session } from "@kvorum/feature-kit/command";
import type { Client } from "@kvorum/transport";
import { covers, documentOf, type StoredRule } from "../rule.ts";
import { compileStored } from "../validation/compile.ts";

/** The text output lists at most this many violations. The JSON output lists all. */
const LISTED_VIOLATIONS = 128;

export interface Findings {
  readonly checked: number;
  readonly violations: readonly { key: string; prefix: string; reason: string }[];
}

/**
 * @param scope - limits the check to the keys with this prefix.
 * @param skipped - the keys whose values are about to be replaced or deleted.
 */
export async function checkStored(
  session: Session,
  client: Client,
  rules: readonly StoredRule[],
  scope = "",
  skipped?: ReadonlySet<string>,
): Promise<Findings> {
  const violations: Findings["violations"][number][] = [];
  let checked = 0;
  for (const rule of rules) {
    const { prefix } = rule;
    if (!prefix.startsWith(scope) && !scope.startsWith(prefix)) continue;
    const validate = compileStored(rule.record);
    const keys = ofPrefix(utf8ToBytes(scope.length > prefix.length ? scope : prefix));
    for await (const entry of entriesAt(client, keys, 0)) {
      session.signal.throwIfAborted();
      const key = bytesToText(entry.key);
      if (skipped?.has(key)) continue;
      const document =
        covers(rule, key) && documentOf(key, { ...entry, hasLease: hasLease(entry) });
      if (!document) continue;
      session.progress.show(`checking values: ${++checked}`);
      const reason = validate(document);
      if (reason !== null) violations.push({ key, prefix, reason });
    }
  }
  return { checked, violations };
}

export function findingsText({ checked, violations }: Findings): string[] {
  const unlisted = violations.length - LISTED_VIOLATIONS;
  return [
    ...violations.slice(0, LISTED_VIOLATIONS).map(({ key, reason }) => `${key}: ${reason}`),
    ...(unlisted > 0 ? [`${unlisted} more; -w json lists all`] : []),
    `Checked ${count(checked, "value")}, and found ${count(violations.length, "violation")}.`,
  ];
}
