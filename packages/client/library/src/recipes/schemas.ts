/** The runtime schemas of the options that several recipes share. */

import { checkArgument, checkOptions, type Mistake, type Schema } from "@kvorum/base/options";
import { type Key, keyBytes } from "../keys.ts";
import { callRules, leaseAsOptions, ttlNames, ttlRule } from "../schemas.ts";

export const holdSchema: Schema = {
  options: {
    ...callRules,
    ttlSeconds: ttlRule,
    lease: {
      expected: "a Lease from etcd.lease()",
      accepts: (value) => typeof value === "object" && "signal" in value!,
      aliases: ["leaseId", "session"],
    },
  },
  mistakes: [
    leaseAsOptions,
    [["wait", "blocking"], "use timeoutMs or Mutex.tryAcquire()"],
    [["permits", "weight", "count"], "each call acquires exactly one"],
  ],
};

export const misplacedHoldOptions: Mistake = [
  ["lease", "ttlSeconds", ...ttlNames, "timeoutMs", "timeout", "signal"],
  "pass it to the method that acquires or waits",
];

const noOptions: Schema = { options: {}, mistakes: [misplacedHoldOptions] };

/** Validates the arguments of a recipe's constructor. By default the recipe takes no options. */
export function checkRecipe(
  recipe: string,
  store: unknown,
  name: Key,
  options: unknown,
  schema = noOptions,
): void {
  const call = `new ${recipe}()`;
  checkArgument(call, "the first argument", store, {
    expected: "an Etcd client or a view of one",
    accepts: (value) => "keySpace" in Object(value),
  });
  keyBytes(name);
  checkOptions(call, options ?? {}, schema);
}
