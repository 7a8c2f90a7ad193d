/**
 * A real file system on Linux that rejects what Windows rejects. It finds the open and mapped files
 * in /proc, so it also sees those of LMDB and of other threads. A test can act as another program
 * by opening a file.
 */

import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { resolve } from "node:path";
import { StorageError, systemCodeOf } from "../errors.ts";
import { type FileRules, WINDOWS_RULES } from "../file-system.ts";
import { NodeFileSystem } from "../node-file-system.ts";

/** Returns the paths of the open files. That of a removed file ends with ` (deleted)`. */
function openPaths(): string[] {
  return readdirSync("/proc/self/fd").flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`);
    } catch (error) {
      if (systemCodeOf(error) === "ENOENT") return [];
      throw error;
    }
  });
}

function isOpenInLmdb(path: string): boolean {
  return readFileSync("/proc/self/maps", "utf8").includes(` ${resolve(path)}\n`);
}

function containsOpenFile(directory: string): boolean {
  return openPaths().some((path) => path.startsWith(`${resolve(directory)}/`));
}

export class WindowsFileSystem extends NodeFileSystem {
  /** The `skip` option of a test that uses this class. */
  static readonly skip: string | false = process.platform !== "linux" && "needs /proc";
  override readonly rules: FileRules = WINDOWS_RULES;
  /** The operations that were rejected, such as `remove /a/b`. */
  readonly rejected: string[] = [];

  override rename(paths: { from: string; to: string }): void {
    const { from, to } = paths;
    if (isOpenInLmdb(from)) this.#reject("rename", from, "EBUSY");
    if (containsOpenFile(from)) this.#reject("rename", from, "EPERM");
    if (openPaths().includes(resolve(to))) this.#reject("replace", to, "EPERM");
    super.rename(paths);
  }

  override remove(path: string): void {
    if (isOpenInLmdb(path)) this.#reject("remove", path, "EBUSY");
    super.remove(path);
  }

  override removeTree(path: string): void {
    if (containsOpenFile(path)) this.#reject("remove", path, "ENOTEMPTY");
    super.removeTree(path);
  }

  #reject(action: string, path: string, systemCode: string): never {
    this.rejected.push(`${action} ${path}`);
    throw new StorageError("unusable", { action, path, systemCode });
  }
}
