/** Detects a member that would ignore `--join`, because it already has the data of a cluster of one. */

import { messageOf } from "@kvorum/base";
import type { ExtensionHost } from "@kvorum/server/extension";
import { ClusterApi } from "./cluster-api.ts";
import type { Flags } from "./flags.ts";

const REMEDY =
  "to join the cluster at this URL, stop this member, move its data aside and start it again; " +
  "to keep this member's data, remove the URL from --join";

/**
 * Resolves with the reason why this member must not serve, if it has never had a peer and a `--join`
 * URL belongs to another cluster. A member that has had peers only logs an error, because it may be
 * the recovered cluster. Never rejects.
 */
export async function checkOtherCluster(host: ExtensionHost<Flags>): Promise<string | null> {
  const { config, flags, log, replica, stopping } = host;
  // The bootstrap member is meant to start alone. A stray member in a shared `--join` list must not
  // stop it, or make the log advise discarding its data.
  if (replica.members().length > 1 || flags["join-bootstrap-member"] === config.name) return null;
  const check = async ({ text: url }: { text: string }): Promise<string | null> => {
    try {
      using api = new ClusterApi(flags);
      const clusterId = (await api.status(url))?.header?.clusterId ?? replica.clusterId;
      if (clusterId === replica.clusterId || stopping.aborted) return null;
      log.error("cannot follow --join, because this member has the data of another cluster", {
        url,
        "remote-cluster-id": clusterId.toString(16),
        "local-cluster-id": replica.clusterId.toString(16),
        "data-dir": config.dataDir,
        remedy: REMEDY,
      });
      return `--join: ${url} belongs to another cluster than the data in ${config.dataDir}; ${REMEDY}`;
    } catch (error) {
      // This is not a fault, because the credentials may have been retired after the join.
      log.info("could not check the cluster at a --join URL", { url, error: messageOf(error) });
      return null;
    }
  };
  const checks = flags.join.map(check);
  // The former peers of a recovered member are often unreachable, and must not delay its startup.
  if (replica.hasRemovedMembers) return null;
  // This member responds at its own URL only after this function has returned.
  const ownUrls = config.advertiseClientUrls.map(({ text }) => text);
  const awaited = checks.filter((_, at) => !ownUrls.includes(flags.join[at]!.text));
  return (await Promise.all(awaited)).find((reason) => reason !== null) ?? null;
}
