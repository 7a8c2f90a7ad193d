import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { settled } from "./fake-time.ts";

let gc: (() => void) | undefined;

/** Runs a full garbage collection, and lets finalizers run. */
export async function collectGarbage(): Promise<void> {
  if (gc === undefined) {
    setFlagsFromString("--expose-gc");
    gc = runInNewContext("gc") as () => void;
  }
  // A WeakRef keeps its target until the current task has finished.
  await settled();
  gc();
  await settled();
}
