/** Worker thread for lmdb-revisions.test.ts. Runs each command and posts the result. */

import { parentPort } from "node:worker_threads";
import type { RevisionsView } from "../backend/backend-port.ts";
import { LmdbRevisions } from "../backend/lmdb-revisions.ts";

export type ThreadCommand =
  | { readonly open: string }
  | { readonly view: true }
  | { readonly read: readonly number[] }
  | { readonly close: true };

let revisions: LmdbRevisions | null = null;
let view: RevisionsView | null = null;

async function run(command: ThreadCommand): Promise<unknown> {
  if ("open" in command) revisions = new LmdbRevisions(command.open);
  else if ("view" in command) {
    view?.close();
    view = revisions!.openView();
  } else if ("read" in command) {
    return command.read.map((main) => {
      const record = view!.getRevision(main, 0);
      return record === undefined ? null : Buffer.from(record).toString();
    });
  } else {
    view?.close();
    view = null;
    await revisions!.close();
  }
  return null;
}

parentPort!.on("message", (command: ThreadCommand) => {
  run(command).then(
    (result) => parentPort!.postMessage({ result }),
    (error: unknown) => parentPort!.postMessage({ error: String(error) }),
  );
});
