/**
 * `member/kvorum.forced`: an empty file that exists if the last startup had --force-new-cluster. It
 * distinguishes a flag that was left in a service file from a new recovery. docs/spec/apply.md 9.1.
 */

import { dataLayout, type FileSystem, Mark, StorageError } from "@kvorum/storage";

/** Write the mark once the forced log is durable, and before the member serves. */
export class ForcedMark extends Mark {
  readonly #dataDirectory: string;

  constructor(fileSystem: FileSystem, dataDirectory: string) {
    super(fileSystem, dataLayout(dataDirectory).forcedFile);
    this.#dataDirectory = dataDirectory;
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
}
