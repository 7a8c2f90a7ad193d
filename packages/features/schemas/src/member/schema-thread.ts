/** The entry point of a worker that validates large values. */

import { parentPort } from "node:worker_threads";
import { compileStored } from "../validation/compile.ts";
import { ValidatorCache } from "../validation/validator-cache.ts";

const validators = new ValidatorCache(compileStored);

parentPort!.on("message", ({ record, document }: { record: string; document: Uint8Array }) => {
  parentPort!.postMessage(validators.get(record)(document));
});
