/**
 * Detects that the previous run may have lost records. There are two signs, because neither covers
 * every case: a log can be a pipe, or too full even for a `Start` record, and a data directory can
 * be replaced after a crash.
 */

import { existsSync, rmSync, statSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";

const STOP_RECORD_END = ',"api":"audit","method":"Stop"}\n';

/** An empty file that exists from startup until the last record has been written. */
export class UnflushedMarker {
  readonly #path: string;
  #isCreated = false;

  constructor(dataDir: string) {
    this.#path = join(dataDir, "member", "kvorum.audit");
  }

  get exists(): boolean {
    return existsSync(this.#path);
  }

  /** Call once this process has locked the data directory. */
  create(): void {
    writeFileSync(this.#path, "", { mode: 0o600 });
    this.#isCreated = true;
  }

  /** Does nothing before `create`, because the marker may belong to a member that is running. */
  remove(): void {
    if (this.#isCreated) rmSync(this.#path, { force: true });
  }
}

/** Whether the file has records, of which the last is not `Stop`. */
export async function lacksStopRecord(path: string): Promise<boolean> {
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return false;
  const handle = await open(path, "r");
  try {
    const { size } = await handle.stat();
    const tail = Buffer.alloc(Math.min(size, STOP_RECORD_END.length));
    await handle.read(tail, 0, tail.length, size - tail.length);
    return size > 0 && tail.toString() !== STOP_RECORD_END;
  } finally {
    await handle.close();
  }
}
