/** Cluster versions have a major and a minor version. The patch version is always 0. */

import { formatVersion, type MinorVersion, parseVersion } from "@kvorum/base";

/** Returns null if `text` is not a valid cluster version. */
export function clusterVersionOf(text: string): MinorVersion | null {
  const version = parseVersion(text);
  return version !== null && formatVersion(version) === text ? version : null;
}
