/**
 * Graceful shutdown: stop accepting new work, transfer leadership to another voter, close watches
 * and other long-lived streams, let in-flight requests finish, then stop the member and its peer
 * connections.
 */

import {
  type StopStack,
  setSuspendAwareTimeout,
  type TimerHandle,
  type Timers,
} from "@kvorum/base";
import type { Http2Server } from "@kvorum/http2";
import { memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { GrpcMember } from "./calls/grpc-member.ts";
import type { ServerConfig } from "./config/server-config.ts";
import type { ExtensionRuntime } from "./extensions/extension-runtime.ts";
import type { HttpServers } from "./http-servers.ts";
import type { Listeners } from "./listeners/listeners.ts";

export interface ServerParts {
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly timers: Timers;
  readonly listeners: Listeners;
  readonly http2: Http2Server;
  readonly edges: HttpServers;
  readonly member: GrpcMember;
  readonly extensions: Pick<ExtensionRuntime, "beginShutdown" | "stop">;
  /** `streams` closes long-lived streams. `components` runs once no request is in flight. */
  readonly stops: { readonly streams: StopStack; readonly components: StopStack };
}

/** Shuts the server down. Resolves when all data is on disk and every socket is closed. */
export async function shutDown(parts: ServerParts): Promise<void> {
  const { config, logger, timers, listeners, http2, edges, member, stops } = parts;
  const names = {
    name: config.name,
    "data-dir": config.dataDir,
    "advertise-peer-urls": config.initialAdvertisePeerUrls.map((url) => url.text),
    "advertise-client-urls": config.advertiseClientUrls.map((url) => url.text),
  };
  logger.info("closing etcd server", names);
  parts.extensions.beginShutdown();
  const clientFacing = listeners.all.filter((listener) => !listeners.peer.includes(listener));
  await Promise.all(clientFacing.map((listener) => listener.close()));
  edges.client.endConnections();
  const graceMs = member.replica.requestTimeoutMs;
  await writeLeases(member, timers);
  await handOver(member, logger, timers);
  // Time during which this process was suspended does not count against the clients' grace period.
  const after = (delayMs: number, callback: () => void): TimerHandle =>
    setSuspendAwareTimeout(timers, delayMs, callback);
  const drained = Promise.all([
    http2.shutdown(graceMs),
    edges.client.close(graceMs, after),
    edges.metrics.close(graceMs, after),
  ]);
  // By now, clients have been notified to reopen their long-lived streams on another member.
  stops.streams.run();
  await drained;
  await parts.extensions.stop();
  await Promise.all(listeners.peer.map((listener) => listener.close()));
  await stops.components.runAsync();
  // Skip the grace period. Peer streams would keep the server open, and the peers already know that
  // this member has stopped.
  await edges.peer.close(0, (delayMs, callback) => timers.after(delayMs, callback));
  logger.info("closed etcd server", names);
}

/**
 * Checkpoints the leases, so that the next leader does not reset their remaining TTLs. The
 * checkpoint is best effort, and times out if there is no quorum.
 */
function writeLeases(member: GrpcMember, timers: Timers): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = timers.after(member.settings.electionTimeoutMs, resolve);
    member.replica.leaseCheckpoints
      .writeLast()
      .finally(() => timer.cancel())
      .then(resolve, reject);
  });
}

/**
 * Transfers leadership to another voter before a leader stops, so that clients do not wait for an
 * election.
 */
async function handOver(member: GrpcMember, logger: Logger, timers: Timers): Promise<void> {
  const local = { "local-member-id": memberIdText(member.id) };
  if (!member.replica.leadership.isLeader) {
    logger.info("skipped leadership transfer; local server is not leader", local);
    return;
  }
  if (member.store.members.list.filter(({ isLearner }) => !isLearner).length <= 1) {
    logger.info("skipped leadership transfer for single voting member cluster", local);
    return;
  }
  const target = member.replica.transferTarget;
  if (target === null) {
    logger.warn("leadership transfer failed", { ...local, error: "no connected voter" });
    return;
  }
  const names = { ...local, "transferee-member-id": memberIdText(target) };
  logger.info("leadership transfer starting", names);
  const isDone = await new Promise<boolean>((done) => {
    const giveUp = member.replica.transferLeadership(target, () => {
      timer.cancel();
      done(true);
    });
    // Raft aborts the transfer after one election timeout. If all members stop at the same time, no
    // member takes over as leader.
    const timer = timers.after(2 * member.settings.electionTimeoutMs, () => {
      giveUp();
      done(false);
    });
  });
  if (isDone) logger.info("leadership transfer finished", names);
  else logger.warn("leadership transfer failed", { ...names, error: "timed out" });
}
