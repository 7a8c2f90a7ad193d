/**
 * Determines the identity of a member that starts without data, either as an initial member of a
 * new cluster or as one added to a running cluster. docs/spec/apply.md 7 ("Joining") and 8;
 * docs/spec/peer-protocol.md 8.1 and 10; docs/spec/etcd-command.md 6.4.
 *
 * An initial member derives all IDs from its flags. A joining member fetches them from the cluster
 * and checks version compatibility. Both ask the peers whether this member has run before, because
 * a member whose data directory was wiped must not vote again under its old ID.
 *
 * This module writes nothing. Rejections are logged as etcd logs them.
 */

import { randomBytes } from "node:crypto";
import { assert } from "@kvorum/base";
import type { Bootstrap } from "@kvorum/member";
import type { PeerMembership } from "@kvorum/peer";
import { checkFreshStart, logBootstrapRejection } from "../config/start-checks.ts";
import { foundNew, newBootstrap } from "./founding.ts";
import { joinAs, joinExisting } from "./joining.ts";
import type { BootstrapConfig, BootstrapPorts } from "./peer-membership.ts";

/** The cluster that an extension has chosen for a member without data. */
export type FoundCluster =
  /** A new cluster that consists of only this member. */
  | { readonly kind: "new" }
  /** An existing cluster, in which `memberId` identifies one of `members`. */
  | ({ readonly kind: "existing"; readonly memberId: bigint } & PeerMembership);

/**
 * Returns the bootstrap that the settings specify. If the settings are rejected, logs the reason
 * and returns null. Call this only if there is no write-ahead log yet.
 */
export async function decideBootstrap(
  config: BootstrapConfig,
  ports: BootstrapPorts,
): Promise<Bootstrap | null> {
  if (!(await checkFreshStart(config, ports.log, ports.resolveHost))) return null;
  const decided =
    config.initialClusterState === "new"
      ? await foundNew(config, ports)
      : await joinExisting(config, ports);
  if (typeof decided !== "string") return decided;
  logBootstrapRejection(ports.log, decided);
  return null;
}

/** Like `decideBootstrap`, for a cluster that does not come from the settings. */
export async function adoptCluster(
  config: BootstrapConfig,
  found: FoundCluster,
  ports: Omit<BootstrapPorts, "resolveHost">,
): Promise<Bootstrap | null> {
  if (found.kind === "new") {
    const urls = config.initialAdvertisePeerUrls.map(({ text }) => `${config.name}=${text}`);
    // The cluster ID is random so that members of an earlier cluster at these URLs reject messages
    // from this member.
    const clusterId = randomBytes(8).readBigUInt64BE();
    return { ...newBootstrap({ ...config, initialCluster: urls.join(",") }), clusterId };
  }
  const own = found.members.find(({ ID }) => ID === found.memberId);
  assert(own !== undefined, "the cluster does not list the joining member");
  const others = found.members.flatMap((member) => (member === own ? [] : member.peerURLs));
  const decided = await joinAs(config, ports, { found, own, others });
  if (typeof decided !== "string") return decided;
  logBootstrapRejection(ports.log, decided);
  return null;
}
