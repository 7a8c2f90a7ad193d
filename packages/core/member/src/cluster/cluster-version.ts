/**
 * Tracks the cluster version. Stops the member if its release is older than the cluster version,
 * whether at startup or later. Also logs version changes and updates the storage version, which is
 * local and not replicated. The leader decides the cluster version (cluster/version-monitor.ts).
 * docs/spec/apply.md 7.
 */

import { bytesToUtf8, isNewerVersion, utf8ToBytes } from "@kvorum/base";
import { type Backend, type Members, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { logClusterVersion, releaseRejection } from "./version-monitor.ts";

/** The first release that records a storage version. */
const FIRST_STORAGE_VERSION = "3.6.0";
const STORAGE_VERSION_KEY = utf8ToBytes("storageVersion");

/** The error for a member whose release is older than the cluster version. */
export class OutdatedRelease extends Error {
  override readonly name = "OutdatedRelease";
}

export interface ClusterVersionOptions {
  readonly id: bigint;
  readonly clusterId: bigint;
  /** This member's release. */
  readonly serverVersion: string;
  readonly members: Members;
  readonly backend: Backend;
  readonly logger: Logger;
  /** Called after a write to the backend's current batch. */
  readonly written: () => void;
  /** Called if this release is older than the cluster version. */
  readonly failed: (error: Error) => void;
}

export class ClusterVersion {
  readonly #options: ClusterVersionOptions;
  #followed: string | null;

  constructor(options: ClusterVersionOptions) {
    this.#options = options;
    this.#followed = options.members.clusterVersion;
  }

  /** The storage version. Null before 3.6, and until the cluster version is decided. */
  get storageVersion(): string | null {
    const bytes = this.#options.backend.get("meta", STORAGE_VERSION_KEY);
    return bytes === undefined ? null : bytesToUtf8(bytes);
  }

  /**
   * Startup check. Returns false if this release is older than the stored cluster version. In that
   * case `failed` has been called and the member must not start.
   */
  admitsStart(): boolean {
    const { clusterVersion, rejectedVersion } = this.#options.members;
    if (rejectedVersion !== null) {
      this.#options.logger.warn("ignored an invalid stored cluster version", {
        "cluster-version": rejectedVersion,
        instead: clusterVersion ?? "not decided",
      });
    }
    return clusterVersion === null || this.#admits(clusterVersion);
  }

  /** Checks whether the cluster version has changed. Cheap; called after each applied batch. */
  follow(): void {
    const { id, clusterId, members, logger } = this.#options;
    const version = members.clusterVersion;
    const from = this.#followed;
    if (version === from) return;
    this.#followed = version;
    if (version === null) return;
    if (!this.#admits(version)) return;
    const ids = { clusterId: memberIdText(clusterId), memberId: memberIdText(id) };
    logClusterVersion(logger, { ...ids, from, to: version });
    if (!isNewerVersion(FIRST_STORAGE_VERSION, version)) this.#setStorageVersion(version);
  }

  /** Fails the member and returns false if its release is older than `clusterVersion`. */
  #admits(clusterVersion: string): boolean {
    const { serverVersion, logger, failed } = this.#options;
    const rejection = releaseRejection({ ownServer: serverVersion, clusterVersion });
    if (rejection === null) return true;
    logger.error(rejection.message, rejection.fields);
    failed(new OutdatedRelease(rejection.message));
    return false;
  }

  #setStorageVersion(version: string): void {
    const { backend, logger, written } = this.#options;
    if (this.storageVersion === version) return;
    backend.put("meta", STORAGE_VERSION_KEY, utf8ToBytes(version));
    written();
    logger.info("updated storage version", { "new-storage-version": version });
  }
}
