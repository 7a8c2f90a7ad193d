/**
 * State shared by all parts of one transport: identity, dependencies, limits, open sockets, and
 * reports to Raft that are deferred to the end of the event-loop iteration.
 *
 * Loss reports are deferred and merged, because loss is detected during `send` and Raft must not be
 * stepped while its own output is being processed. Nothing is reported after `stop`.
 */

import type { Socket } from "node:net";
import { assert, parseVersion } from "@kvorum/base";
import { CachingResolver } from "@kvorum/net";
import { type TransportLimits, transportLimits } from "../limits.ts";
import { RESTORE_HEADER } from "../requests/kvorum-header.ts";
import type { PeerReceiver } from "../transport-port.ts";
import { type Identity, idText, requestHeaders } from "./identity.ts";
import { RejectionLog } from "./rejection-log.ts";
import type { HttpTransportOptions, PeerLogger, PeerObserver } from "./transport-options.ts";

const SILENT: PeerObserver = {
  activeChanged() {},
  sentBytes() {},
  receivedBytes() {},
  sendFailed() {},
  receiveFailed() {},
  roundTrip() {},
  snapshotSendStarted() {},
  snapshotSendEnded() {},
  snapshotReceiveStarted() {},
  snapshotReceiveEnded() {},
};

export class TransportContext {
  readonly identity: Identity;
  readonly receiver: PeerReceiver;
  readonly clock: HttpTransportOptions["clock"];
  readonly timers: HttpTransportOptions["timers"];
  readonly tls: HttpTransportOptions["tls"];
  readonly names: CachingResolver;
  readonly localAddress: string | null;
  readonly logger: PeerLogger;
  readonly rejections: RejectionLog;
  readonly observer: PeerObserver;
  readonly limits: TransportLimits;
  readonly dialTimeoutMs: number;
  readonly #fixedHeaders: Readonly<Record<string, string>>;
  /** From each peer's last request. */
  readonly #restoreIds = new Map<bigint, string>();
  readonly #sockets = new Set<Socket>();
  readonly #unreachable = new Set<bigint>();
  #isReporting = false;
  #isStopped = false;
  #onEmpty: (() => void) | null = null;

  constructor(options: HttpTransportOptions) {
    const minClusterVersion = options.minClusterVersion ?? "3.0.0";
    assert(options.localId !== 0n, "member ID must not be 0");
    assert(parseVersion(options.serverVersion) !== null, "invalid server version");
    assert(parseVersion(minClusterVersion) !== null, "invalid minimum cluster version");
    this.identity = {
      localId: options.localId,
      localText: idText(options.localId),
      clusterText: idText(options.clusterId),
      serverVersion: options.serverVersion,
      minClusterVersion,
    };
    this.receiver = options.receiver;
    this.clock = options.clock;
    this.timers = options.timers;
    this.tls = options.tls;
    this.localAddress = options.localAddress ?? null;
    this.names = options.names ?? new CachingResolver(options);
    this.logger = options.logger;
    this.rejections = new RejectionLog(options.clock);
    this.observer = options.observer ?? SILENT;
    this.limits = transportLimits(options.limits ?? {});
    this.dialTimeoutMs = this.limits.dialTimeoutMs + options.electionTimeoutMs;
    this.#fixedHeaders = requestHeaders(
      this.identity,
      options.peerUrls,
      options.snapshotFormat ?? null,
    );
  }

  /** The headers sent with every request to a Raft path. */
  get requestHeaders(): Readonly<Record<string, string>> {
    const restoreId = this.receiver.restoreId?.() ?? null;
    return restoreId === null
      ? this.#fixedHeaders
      : { ...this.#fixedHeaders, [RESTORE_HEADER]: restoreId };
  }

  setRestoreIdOf(id: bigint, restoreId: string | undefined): void {
    if (restoreId === undefined) this.#restoreIds.delete(id);
    else this.#restoreIds.set(id, restoreId);
  }

  /** The local ID can become known while a stream is open, so this is also checked for each message. */
  isOfOtherRestore(id: bigint): boolean {
    const theirs = this.#restoreIds.get(id);
    return theirs !== undefined && theirs !== (this.receiver.restoreId?.() ?? theirs);
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Registers a socket that must be closed before `stop` resolves. */
  track(socket: Socket): void {
    if (this.#sockets.has(socket) || socket.closed) return;
    this.#sockets.add(socket);
    socket.once("close", () => {
      this.#sockets.delete(socket);
      if (this.#sockets.size === 0) this.#onEmpty?.();
    });
    if (this.#isStopped) socket.destroy();
  }

  /**
   * Records that messages to member `id` were lost. A count of 0 means that it is unknown whether
   * any messages were lost. Raft is notified once, at the end of the event-loop iteration.
   */
  lost(id: bigint, messagesCount: number): void {
    if (this.#isStopped) return;
    if (messagesCount > 0) this.observer.sendFailed(id, messagesCount);
    this.#unreachable.add(id);
    if (this.#isReporting) return;
    this.#isReporting = true;
    this.timers.soon(() => {
      this.#isReporting = false;
      const ids = [...this.#unreachable];
      this.#unreachable.clear();
      for (const unreachable of ids) {
        if (!this.#isStopped) this.receiver.reportUnreachable(unreachable);
      }
    });
  }

  snapshotEnded(id: bigint, outcome: "finish" | "failure"): void {
    if (this.#isStopped) return;
    if (outcome === "failure") this.lost(id, 1);
    this.timers.soon(() => {
      if (!this.#isStopped) this.receiver.reportSnapshot(id, outcome);
    });
  }

  /** Called when a peer reports that this member has been removed from the cluster. */
  removedFromCluster(): void {
    if (!this.#isStopped) this.receiver.removedFromCluster();
  }

  /** Destroys all sockets and resolves when the last has closed. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#unreachable.clear();
    const sockets = [...this.#sockets];
    if (sockets.length === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const before = this.#onEmpty;
      this.#onEmpty = () => {
        before?.();
        resolve();
      };
      for (const socket of sockets) socket.destroy();
    });
  }
}
