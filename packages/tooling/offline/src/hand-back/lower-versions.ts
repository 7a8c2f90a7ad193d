/** Lowers the versions recorded in a store so that an older release can start from it. */

import { utf8ToBytes } from "@kvorum/base";
import type { LogFields } from "@kvorum/command-kit";
import type { Backend, Members } from "@kvorum/store";
import type { Release } from "./release.ts";

const STORAGE_VERSION = utf8ToBytes("storageVersion");

/** A member exits if the cluster version or storage version is newer than its own release. */
export function lowerVersions(
  backend: Pick<Backend, "get" | "put" | "delete">,
  members: Members,
  options: { release: Release; log: (message: string, fields: LogFields) => void },
): void {
  const { release, log } = options;
  const version = members.clusterVersion;
  if (version !== null && release.isBelow(version)) {
    members.setClusterVersion(release.version);
    log("lowering the cluster version: all members must be handed back", {
      from: version,
      to: release.version,
    });
  }
  const stored = backend.get("meta", STORAGE_VERSION);
  if (stored !== undefined && !release.hasStorageVersion) backend.delete("meta", STORAGE_VERSION);
  else if (stored !== undefined && release.isBelow(Buffer.from(stored).toString())) {
    backend.put("meta", STORAGE_VERSION, utf8ToBytes(release.version));
  }
  // A member also exits during a downgrade to a release newer than its own.
  const isPastDowngrade = release.isBelow(members.downgradeTarget ?? release.version);
  if (!release.knowsDowngrades || isPastDowngrade)
    backend.delete("cluster", utf8ToBytes("downgrade"));
}
