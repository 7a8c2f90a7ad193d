/** Detects a member that ignores `--join`, because it already has the data of a cluster of one. */

import { messageOf } from "@kvorum/base";
import type { ExtensionHost } from "@kvorum/server-core/extension";
import { ClusterApi } from "./cluster-api.ts";
import type { Flags } from "./flags.ts";

/**
 * Logs an error for each `--join` URL that belongs to another cluster. The member keeps running,
 * because a restored member may still have the flag. Never rejects.
 */
export async function reportOtherCluster(host: ExtensionHost<Flags>): Promise<void> {
  const { config, flags, log, replica, stopping } = host;
  // The bootstrap member is meant to start alone. The log must not advise discarding its data because of a
  // stray member in a shared `--join` list.
  if (replica.members().length > 1 || flags["join-bootstrap-member"] === config.name) return;
  const check = async ({ text: url }: { text: string }): Promise<void> => {
    try {
      using api = new ClusterApi(flags);
      const clusterId = (await api.status(url))?.header?.clusterId ?? replica.clusterId;
      if (clusterId === replica.clusterId || stopping.aborted) return;
      log.error("--join is ignored, because this member has the data of another cluster", {
        url,
        "remote-cluster-id": clusterId.toString(16),
        "local-cluster-id": replica.clusterId.toString(16),
        "data-dir": config.dataDir,
        remedy:
          "to join the cluster at this URL, stop this member, move its data aside and start it again; " +
          "to keep this member's data, remove the URL from --join",
      });
    } catch (error) {
      // This is not a fault, because the credentials may have been retired after the join.
      log.info("could not check the cluster at a --join URL", { url, error: messageOf(error) });
    }
  };
  await Promise.all(flags.join.map(check));
}
