/**
 * A real file system that lists its renames and completed syncs. It serves code that cannot run on a
 * simulated disk, because it uses LMDB or moves files between directories.
 */

import { relative } from "node:path";
import type { OpenFile } from "../file-system.ts";
import { NodeFileSystem } from "../node-file-system.ts";

export class RecordingFileSystem extends NodeFileSystem {
  /** Such as `rename to a/b` and `sync a`. Paths are relative to the constructor's directory. */
  readonly operations: string[] = [];
  readonly #directory: string;

  constructor(directory: string) {
    super();
    this.#directory = directory;
  }

  override open(path: string, mode: "read" | "write" | "create"): OpenFile {
    const file = super.open(path, mode);
    const [sync, syncAsync] = [file.sync.bind(file), file.syncAsync.bind(file)];
    file.sync = () => {
      sync();
      this.#record("sync", path);
    };
    file.syncAsync = (callback) =>
      syncAsync((error) => {
        this.#record("sync", path);
        callback(error);
      });
    return file;
  }

  override rename(paths: { from: string; to: string }): void {
    super.rename(paths);
    this.#record("rename to", paths.to);
  }

  override syncDirectory(path: string): void {
    super.syncDirectory(path);
    this.#record("sync", path);
  }

  #record(operation: string, path: string): void {
    this.operations.push(`${operation} ${relative(this.#directory, path) || "."}`);
  }
}
