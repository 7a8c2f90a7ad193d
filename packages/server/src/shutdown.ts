/**
 * How a server ends: nothing new is accepted, another voter leads, watches and the like are ended,
 * requests may finish, then the member ends, and with it the links to its peers.
 */

import { afterAttentive, type TimerHandle, type Timers } from "@kvorum/base";
import type { Http2Server } from "@kvorum/http2";
import { memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { ServerConfig } from "./config/server-config.ts";
import type { ExtensionRuntime } from "./extensions/extension-runtime.ts";
import type { HttpEdges } from "./http-edges.ts";
import type { Listeners } from "./listeners/listeners.ts";
import type { GrpcMember } from "./member/grpc-member.ts";
import type { Services } from "./services/index.ts";
import type { V2Api } from "./v2/v2-api.ts";

export interface ServerParts {
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly timers: Timers;
  readonly listeners: Listeners;
  readonly http2: Http2Server;
  readonly edges: HttpEdges;
  readonly member: GrpcMember;
  readonly services: Services;
  /** Null where it is switched off. */
  readonly v2: V2Api | null;
  readonly extensions: Pick<ExtensionRuntime, "beginShutdown" | "stop">;
  readonly closePeerRequests: () => void;
}

/** Resolves when all is on disk and every socket is closed. */
export async function shutDown(parts: ServerParts): Promise<void> {
  const { config, logger, timers, listeners, http2, edges, member, closePeerRequests } = parts;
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
  const graceMs = member.requestTimeoutMs;
  await writeLeases(member, timers);
  await handOver(member, logger, timers);
  // Clients are not cut for a time in which it was this process that stood still.
  const after = (delayMs: number, callback: () => void): TimerHandle =>
    afterAttentive(timers, delayMs, callback);
  const drained = Promise.all([
    http2.shutdown(graceMs),
    edges.client.close(graceMs, after),
    edges.metrics.close(graceMs, after),
  ]);
  // Their clients know by now that they have to open them elsewhere.
  parts.v2?.close();
  parts.services.endStreams();
  await drained;
  await parts.extensions.stop();
  await Promise.all(listeners.peer.map((listener) => listener.close()));
  closePeerRequests();
  parts.services.stop();
  await member.stop();
  // Streams of other members would hold it open; they know by now that this one is gone.
  await edges.peer.close(0, (delayMs, callback) => timers.after(delayMs, callback));
  logger.info("closed etcd server", names);
}

/** Whoever leads next takes leases over as they stand, not with a new life; no quorum, no matter. */
function writeLeases(member: GrpcMember, timers: Timers): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = timers.after(member.settings.electionTimeoutMs, resolve);
    member.replica.leaseCheckpoints
      .writeLast()
      .finally(() => timer.cancel())
      .then(resolve, reject);
  });
}

/** A leader that stops lets another voter lead first, so that nobody waits for an election. */
async function handOver(member: GrpcMember, logger: Logger, timers: Timers): Promise<void> {
  const local = { "local-member-id": memberIdText(member.id) };
  if (!member.isLeader) {
    logger.info("skipped leadership transfer; local server is not leader", local);
    return;
  }
  if (member.votersCount <= 1) {
    logger.info("skipped leadership transfer for single voting member cluster", local);
    return;
  }
  const target = member.transferTarget;
  if (target === null) {
    logger.warn("leadership transfer failed", { ...local, error: "no connected voter" });
    return;
  }
  const names = { ...local, "transferee-member-id": memberIdText(target) };
  logger.info("leadership transfer starting", names);
  const isDone = await new Promise<boolean>((done) => {
    const giveUp = member.transferLeadership(target, () => {
      timer.cancel();
      done(true);
    });
    // Raft gives up after one election timeout. Where all members stop at once, nobody takes over.
    const timer = timers.after(2 * member.settings.electionTimeoutMs, () => {
      giveUp();
      done(false);
    });
  });
  if (isDone) logger.info("leadership transfer finished", names);
  else logger.warn("leadership transfer failed", { ...names, error: "it took too long" });
}
