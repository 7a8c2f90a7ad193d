/**
 * `member/kvorum.forced`: an empty file that exists if the last startup had --force-new-cluster. It
 * distinguishes a flag that was left in a service file from a new recovery. docs/spec/apply.md 9.1.
 */

import { dirname, join } from "node:path";
import { dataLayout, type FileSystem, StorageError } from "@kvorum/storage";

/** All methods throw StorageError. */
export class ForcedMark {
  readonly #fileSystem: FileSystem;
  readonly #dataDirectory: string;
  readonly #path: string;

  constructor(fileSystem: FileSystem, dataDirectory: string) {
    this.#fileSystem = fileSystem;
    this.#dataDirectory = dataDirectory;
    this.#path = join(dataLayout(dataDirectory).memberDirectory, "kvorum.forced");
  }

  get exists(): boolean {
    return this.#fileSystem.status(this.#path) !== null;
  }

  /** Throws if the flag has already acted, and would now remove members that were added since. */
  checkRepetition(membersCount: number): void {
    if (membersCount <= 1 || !this.exists) return;
    throw new StorageError("unusable", {
      action: "force a new cluster from",
      path: this.#dataDirectory,
      cause: new Error(
        `the previous startup also had --force-new-cluster, and the cluster now has ${membersCount} ` +
          "members, whose writes would be lost. Remove the flag (or ETCD_FORCE_NEW_CLUSTER) and " +
          "start again. If the other members are permanently lost, run 'kvorum recover', or start " +
          "this member once without the flag and then with it",
      ),
    });
  }

  /** Call this once the forced log is durable, and before the member serves. */
  write(): void {
    if (!this.exists) this.#fileSystem.open(this.#path, "create").close();
    this.#fileSystem.syncDirectory(dirname(this.#path));
  }

  remove(): void {
    if (!this.exists) return;
    this.#fileSystem.remove(this.#path);
    this.#fileSystem.syncDirectory(dirname(this.#path));
  }
}
