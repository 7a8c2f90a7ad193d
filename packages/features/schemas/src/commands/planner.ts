/** Compares a folder's schemas with a cluster's, for `kvorum sync`. */

import { bytesToText } from "@kvorum/base";
import { nonEnforcingMembers, readRecords, type Session } from "@kvorum/feature-kit/command";
import type { Client } from "@kvorum/transport";
import {
  covers,
  currentRules,
  documentOf,
  parseRule,
  type Rule,
  recordOf,
  type StoredRule,
  violationOf,
  type Write,
} from "../rule.ts";
import { compileStored } from "../validation/compile.ts";
import { ValidatorCache } from "../validation/validator-cache.ts";
import { deleteRule, failure, storeRule } from "./stored-rules.ts";
import { checkStored } from "./stored-values.ts";

export { RESERVED_PREFIX, type StoredRule, VALUE_FORMATS } from "../rule.ts";
export { readRule } from "./schema-file.ts";

export type ListedRule = Rule & StoredRule;

export interface SchemaStep {
  readonly action: "create" | "update" | "delete";
  readonly prefix: string;
}

/** Validates values that will be written without a lease. */
export function violationsOf(
  rules: readonly StoredRule[],
  puts: readonly Omit<Write, "hasLease">[],
): string[] {
  const validators = new ValidatorCache(compileStored);
  const keys = puts.map(({ key }) => bytesToText(key));
  return rules.flatMap((rule) =>
    keys.flatMap((key, at) => {
      const document = covers(rule, key) && documentOf(key, { ...puts[at]!, hasLease: false });
      const reason = document ? validators.get(rule.record)(document) : null;
      return reason === null ? [] : [violationOf(rule, key, reason)];
    }),
  );
}

/** Obeys `--prune`. @throws CommandError if a member cannot enforce a new schema. */
export async function planSchemas(session: Session, client: Client, listed: readonly ListedRule[]) {
  const stored = (await readRecords(client, "schemas")).map(parseRule).filter((one) => !!one);
  const versions = Map.groupBy(stored, ({ prefix }) => prefix);
  const wanted = new Map(listed.map((rule) => [rule.prefix, rule]));
  const steps = listed.flatMap((rule): SchemaStep[] => {
    const { prefix } = rule;
    // An interrupted update leaves a second version.
    const [first, second] = versions.get(prefix) ?? [];
    if (first && !second && first.record === recordOf({ ...rule, version: first.version }))
      return [];
    return [{ action: first ? "update" : "create", prefix }];
  });
  const unable = (steps.length > 0 ? await nonEnforcingMembers(session, client, "schemas") : [])
    .filter(({ state }) => state === "unable")
    .map(({ name, reason }) => `  ${name} ${reason}`);
  if (unable.length > 0)
    throw failure("nothing was changed, because a member cannot enforce schemas:", ...unable);
  const unlisted = currentRules(stored).filter(({ prefix }) => !wanted.has(prefix));
  // Deletions come last, so that the keys of a schema that moves to another prefix always have one.
  for (const { prefix } of session.flags.bool("prune") ? unlisted.splice(0) : [])
    steps.push({ action: "delete", prefix });
  return {
    steps,
    /** The stored rules that the folder lacks, and that stay in effect. */
    unlisted,
    carryOut: async ({ action, prefix }: SchemaStep): Promise<void> => {
      if (action === "delete") await deleteRule(client, prefix);
      else await storeRule(client, wanted.get(prefix)!);
    },
    /** Validates the stored values against the folder's schemas. */
    storedViolations: async (skipped?: ReadonlySet<string>): Promise<string[]> => {
      const { violations } = await checkStored(session, client, listed, "", skipped);
      return violations.map(
        ({ key, prefix, reason }) =>
          `in the cluster, ${violationOf(wanted.get(prefix)!, key, reason)}`,
      );
    },
  };
}
