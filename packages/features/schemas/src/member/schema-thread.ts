/** The entry point of the worker that validates large values. */

import { parentPort } from "node:worker_threads";
import { parseRule } from "../rule.ts";
import { compileStored, type Validate } from "../validation/compile.ts";

const MAX_CACHED_RULES = 256;
const validators = new Map<string, Validate>();

parentPort!.on("message", ({ record, document }: { record: string; document: Uint8Array }) => {
  if (validators.size > MAX_CACHED_RULES) validators.clear();
  const validate = validators.getOrInsertComputed(record, () => compileStored(parseRule(record)!));
  parentPort!.postMessage(validate(document));
});
