/**
 * Bugs that are deliberately injected into members to verify that the checkers find them. They
 * include historical etcd bugs and classic distributed-systems bugs (docs/spec/reliability.md 5).
 * Each one patches a method of a production or simulator class for the duration of a run, so
 * production code needs no hooks.
 */

import { bytesToLatin1 } from "@kvorum/base";
import { PendingRequests } from "@kvorum/member";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { type Message, MessageType, RawNode } from "@kvorum/raft";
import { GrpcMember } from "@kvorum/server/member";
import { type AppliedMarker, SyncProgress, systemCodeOf, Wal } from "@kvorum/storage";
import { Store, WatchHub } from "@kvorum/store";
import { ClientConnection, ServerStream } from "../cluster/calls.ts";
import { SimulatedCluster } from "../cluster/cluster.ts";
import { codecs } from "../cluster/rpc.ts";
import { ProcessFile, ProcessFileSystem } from "../environment/disk.ts";
import { DiskDamage } from "../environment/disk-corruption.ts";
import { ProcessBackend } from "../environment/engine.ts";
import { Network } from "../environment/network.ts";
import { SimulatedPeerRequests } from "../environment/peer-requests.ts";
import { Process } from "../environment/process.ts";
import { makePlan, type Plan, TEST_DURATION_MS } from "../run/plan.ts";
import { NEW_RELEASE, OLD_RELEASE } from "../run/releases.ts";

export interface PlantedBug {
  readonly name: string;
  /** Injects the bug and returns a function that removes it. */
  readonly plant: () => () => void;
  /** Adds to a plan the faults and clients that expose the bug. */
  readonly shape: (plan: Plan) => Plan;
  /**
   * The seed at which the search starts, chosen because it currently exposes the bug. Defaults to
   * 1.
   */
  readonly firstSeed?: number;
  /** How many of the searched seeds must expose the bug. Defaults to 1. */
  readonly minSeeds?: number;
}

// Patching -----------------------------------------------------------------------------------

type Methods<T> = {
  [K in keyof T]: T[K] extends (...parameters: never[]) => unknown ? K : never;
}[keyof T];

/**
 * Replaces a method with the function that `make` returns. `make` receives the original method.
 * Returns a function that undoes the patch.
 */
function patch<T extends object, K extends Methods<T>>(
  prototype: T,
  name: K,
  make: (original: T[K]) => T[K],
): () => void {
  const original = prototype[name];
  prototype[name] = make(original);
  return () => {
    prototype[name] = original;
  };
}

function both(...undo: readonly (() => void)[]): () => void {
  return () => {
    for (const one of undo) one();
  };
}

// Shapes -------------------------------------------------------------------------------------

type Kind = Plan["faults"][number]["kind"];

/** Returns `count` evenly spaced faults of the given kinds, to replace the plan's faults. */
function faultsOf(plan: Plan, kinds: readonly Kind[], count: number): Plan["faults"] {
  return Array.from({ length: count }, (_, i) => ({
    atMs: 500 + Math.floor(((plan.durationMs - 500) * i) / count),
    kind: kinds[i % kinds.length]!,
    seed: (plan.seed * 1000 + i) >>> 0,
  }));
}

function shaped(
  options: {
    readonly kinds?: readonly Kind[];
    readonly count?: number;
    readonly profile?: Plan["profiles"][number];
    readonly members?: number;
  },
  more: (plan: Plan) => Partial<Plan> = () => ({}),
): (plan: Plan) => Plan {
  const { kinds = ["crash"], count = 6, profile, members } = options;
  return (plan) => ({
    ...plan,
    durationMs: 4000,
    membersCount: members ?? Math.max(3, plan.membersCount),
    clientsCount: Math.max(3, plan.clientsCount),
    readersCount: 0,
    meanThinkMs: 10,
    faults: faultsOf({ ...plan, durationMs: 4000 }, kinds, count),
    ...(profile === undefined ? {} : { profiles: [profile] }),
    ...more(plan),
  });
}

// Requests in flight -------------------------------------------------------------------------

/** Rewrites unary requests in transit, without the client's knowledge. */
function rewriteUnary(rewrite: (path: string, request: Uint8Array) => Uint8Array): () => void {
  return patch(
    ClientConnection.prototype,
    "unary",
    (original) =>
      function unary(this: ClientConnection, path, request, options, receiver) {
        return original.call(this, path, rewrite(path, request), options, receiver);
      },
  );
}

function rewriteStream(rewrite: (message: Uint8Array) => Uint8Array): () => void {
  return patch(
    ServerStream.prototype,
    "receive",
    (original) =>
      function receive(this: ServerStream, message) {
        const isWatch = this.path.endsWith("/Watch");
        original.call(this, isWatch ? rewrite(message) : message);
      },
  );
}

/** Delivers the selected responses immediately, instead of after the sync that they depend on. */
function respondBeforeSync(isSelected: (response: Message) => boolean): () => void {
  return patch(
    RawNode.prototype,
    "ready",
    (original) =>
      function ready(this: RawNode) {
        const result = original.call(this);
        const early = result.storageAppend?.responses.filter(isSelected) ?? [];
        for (const response of early) if (response.to === this.id) this.step(response);
        return {
          ...result,
          messages: [...result.messages, ...early.filter(({ to }) => to !== this.id)],
        };
      },
  );
}

const stalls = shaped({ kinds: ["stall", "stall", "partition"], members: 3 });

const lostLeaders = shaped(
  { kinds: ["partition", "pause"], count: 8, profile: "plain" },
  ({ settings }) => ({
    releases: [NEW_RELEASE],
    clientsCount: 8,
    auth: null,
    settings: { ...settings, heartbeatIntervalMs: 100, electionTimeoutMs: 500 },
  }),
);

const withAuth = (): Partial<Plan> => ({
  auth: { hasSignedTokens: false, isOnFromStart: true },
});

const RANGE = "/etcdserverpb.KV/Range";
const TXN = "/etcdserverpb.KV/Txn";

// The catalogue ------------------------------------------------------------------------------

export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "sync skipped",
    shape: shaped({ count: 8 }),
    plant: () =>
      both(
        patch(ProcessFile.prototype, "sync", () => function sync() {}),
        patch(
          ProcessFile.prototype,
          "syncAsync",
          () =>
            function syncAsync(_callback) {
              queueMicrotask(() => _callback(null));
            },
        ),
      ),
  },
  {
    name: "reply before sync",
    firstSeed: 2,
    shape: shaped({ count: 10, members: 1 }),
    plant: () =>
      both(
        patch(
          ProcessFile.prototype,
          "sync",
          () =>
            function sync(this: ProcessFile) {
              this.syncLater(30);
            },
        ),
        patch(
          ProcessFile.prototype,
          "syncAsync",
          () =>
            function syncAsync(this: ProcessFile, callback) {
              this.syncLater(30);
              queueMicrotask(() => callback(null));
            },
        ),
      ),
  },
  {
    name: "store commit before the WAL sync",
    shape: stalls,
    plant: () => patch(SyncProgress.prototype, "wait", () => (waiter) => waiter(true)),
  },
  {
    name: "acknowledgement before the sync",
    shape: stalls,
    plant: () =>
      respondBeforeSync(({ type, from, to }) => type === MessageType.MsgAppResp && from !== to),
  },
  {
    name: "vote before the sync",
    shape: stalls,
    plant: () =>
      respondBeforeSync(({ type, from, to }) => type === MessageType.MsgVoteResp && from !== to),
  },
  {
    name: "leader counts itself before its sync",
    shape: stalls,
    plant: () =>
      respondBeforeSync(({ type, from, to }) => type === MessageType.MsgAppResp && from === to),
  },
  {
    name: "vote not on disk",
    firstSeed: 2,
    shape: shaped({ kinds: ["crash", "partition"], count: 10 }),
    plant: () =>
      patch(
        Wal.prototype,
        "append",
        (original) =>
          function append(this: Wal, batch) {
            const { hardState } = batch;
            original.call(this, {
              ...batch,
              hardState: hardState === null ? null : { ...hardState, vote: 0n },
            });
          },
      ),
  },
  {
    name: "applied index in a transaction of its own",
    firstSeed: 2,
    shape: shaped({ count: 10 }, (plan) => ({
      settings: { ...plan.settings, backendBatchIntervalMs: 5, backendBatchLimit: 1 },
    })),
    plant: () => {
      const last = new WeakMap<ProcessBackend, AppliedMarker>();
      return patch(
        ProcessBackend.prototype,
        "setApplied",
        (original) =>
          function setApplied(this: ProcessBackend, marker) {
            const before = last.get(this);
            last.set(this, marker);
            if (before !== undefined) original.call(this, before);
          },
      );
    },
  },
  {
    name: "directories not synced",
    shape: shaped({ count: 12 }, (plan) => ({
      segmentBytes: 16_384,
      settings: { ...plan.settings, snapshotCount: 10, snapshotCatchUpEntries: 5 },
    })),
    plant: () =>
      both(
        patch(ProcessFileSystem.prototype, "syncDirectory", () => function syncDirectory() {}),
        patch(
          ProcessFileSystem.prototype,
          "syncDirectoryAsync",
          () =>
            function syncDirectoryAsync(_path, callback) {
              queueMicrotask(() => callback(null));
            },
        ),
      ),
  },
  {
    name: "read index without asking a quorum",
    shape: shaped({ kinds: ["partition"], count: 14, profile: "plain" }, (plan) => ({
      clientsCount: 8,
      // Readers keep using a partitioned leader, whereas other clients wait for their writes.
      readersCount: 3,
      settings: {
        ...plan.settings,
        // With these settings, a partitioned leader is slow to step down, while the other members
        // quickly elect a new leader.
        heartbeatIntervalMs: 20,
        electionTimeoutMs: 400,
        preVote: false,
      },
    })),
    plant: () =>
      patch(
        RawNode.prototype,
        "readIndex",
        (original) =>
          function readIndex(this: RawNode, context) {
            const { core } = this;
            if (core.role === "leader") {
              core.readStates.push({ index: core.log.committed, context });
            } else original.call(this, context);
          },
      ),
  },
  {
    name: "linearizable reads served from the local store",
    firstSeed: 4,
    shape: shaped({ kinds: ["pause", "partition"], count: 6 }),
    plant: () =>
      rewriteUnary((path, request) => {
        if (path !== RANGE) return request;
        const decoded = etcdserverpb.decodeRangeRequest(request);
        return etcdserverpb.encodeRangeRequest({ ...decoded, serializable: true });
      }),
  },
  {
    name: "read-only transactions served from the local store",
    // One ordinary seed in five.
    minSeeds: 12,
    shape: ({ seed }) => makePlan(seed, TEST_DURATION_MS),
    plant: () =>
      rewriteUnary((path, request) => {
        if (path !== codecs.Txn.path) return request;
        const txn = etcdserverpb.decodeTxnRequest(request);
        for (const { requestRange } of [...txn.success, ...txn.failure])
          if (requestRange) requestRange.serializable = true;
        return etcdserverpb.encodeTxnRequest(txn);
      }),
  },
  {
    name: "request applied twice",
    shape: shaped({ kinds: ["partition"], count: 2 }),
    plant: () =>
      patch(
        Network.prototype,
        "send",
        (original) =>
          function send(this: Network, from, to, messages, sentMs) {
            original.call(this, from, to, messages, sentMs);
            const proposals = messages.filter(({ type }) => type === 2);
            if (proposals.length > 0) original.call(this, from, to, proposals, sentMs);
          },
      ),
  },
  {
    name: "lease time from the wall clock",
    firstSeed: 2,
    shape: shaped({ kinds: ["clock"], count: 12, profile: "locks" }),
    plant: () =>
      patch(
        Process.prototype,
        "monotonicMs",
        () =>
          function monotonicMs(this: Process) {
            return this.wallMs();
          },
      ),
  },
  {
    name: "lock without fencing",
    shape: shaped({ kinds: ["pause", "crash"], count: 6, profile: "locks" }, (plan) => ({
      // Lock holders are slow and leases are short.
      durationMs: 9000,
      clientsCount: 6,
      meanThinkMs: 120,
      leaseTtlSeconds: 1,
      settings: { ...plan.settings, heartbeatIntervalMs: 20, electionTimeoutMs: 100 },
    })),
    plant: () =>
      rewriteUnary((path, request) => {
        if (path !== TXN) return request;
        const decoded = etcdserverpb.decodeTxnRequest(request);
        const compare = decoded.compare.filter(
          ({ key, createRevision }) =>
            !bytesToLatin1(key).includes("lock/") || (createRevision ?? 0n) === 0n,
        );
        return etcdserverpb.encodeTxnRequest({ ...decoded, compare });
      }),
  },
  {
    name: "progress mark ahead of the events",
    firstSeed: 4,
    shape: shaped({ kinds: ["maintenance"], count: 6, profile: "compaction" }, () => ({
      streamWindowBytes: 100,
      progressNotifyIntervalMs: 100,
      clientDelayMs: 10,
    })),
    plant: () => patch(WatchHub.prototype, "isSynced", () => () => true),
  },
  {
    name: "doubled event",
    shape: shaped({ count: 2, profile: "listWatch" }),
    plant: () => {
      let sent = 0;
      return patch(
        ServerStream.prototype,
        "sendJoined",
        (original) =>
          function sendJoined(this: ServerStream, head, body) {
            if (this.path.endsWith("/Watch") && body.length > 20 && ++sent % 40 === 0) {
              original.call(this, head, body);
            }
            return original.call(this, head, body);
          },
      );
    },
  },
  {
    name: "events lost on a starved stream",
    shape: shaped({ kinds: ["maintenance"], count: 6, profile: "compaction" }, () => ({
      streamWindowBytes: 60,
      clientDelayMs: 10,
    })),
    plant: () =>
      patch(
        ServerStream.prototype,
        "sendJoined",
        (original) =>
          function sendJoined(this: ServerStream, head, body) {
            if (!this.path.endsWith("/Watch")) return original.call(this, head, body);
            // Never signal backpressure, and drop messages that do not fit.
            const isStarved = this.bufferedBytes > 60 && body.length > 20;
            if (!isStarved) original.call(this, head, body);
            return true;
          },
      ),
  },
  {
    name: "watch of the future gets the past",
    shape: shaped({ kinds: ["maintenance"], count: 6, profile: "listWatch" }),
    plant: () =>
      rewriteStream((message) => {
        const { createRequest } = etcdserverpb.decodeWatchRequest(message);
        if (createRequest == null || createRequest.startRevision < 5) return message;
        const startRevision = createRequest.startRevision - 3;
        return etcdserverpb.encodeWatchRequest({
          createRequest: { ...createRequest, startRevision },
        });
      }),
  },
  {
    name: "watch loses deletes",
    shape: shaped({ count: 2, profile: "plain" }),
    plant: () =>
      rewriteStream((message) => {
        const { createRequest } = etcdserverpb.decodeWatchRequest(message);
        if (createRequest == null || createRequest.startRevision === 0) return message;
        return etcdserverpb.encodeWatchRequest({
          createRequest: { ...createRequest, filters: [etcdserverpb.FilterType.NODELETE] },
        });
      }),
  },
  {
    name: "checksum of stored records not verified",
    shape: shaped({ kinds: ["damage"], count: 12, profile: "plain" }),
    plant: () =>
      patch(
        DiskDamage.prototype,
        "check",
        () =>
          function check(_bucket, _key, stored) {
            return stored.slice(0, -4);
          },
      ),
  },
  {
    name: "cluster version raised before the last member is upgraded",
    shape: shaped({ kinds: ["version"], count: 2 }, () => ({
      releases: [OLD_RELEASE, NEW_RELEASE],
    })),
    plant: () =>
      patch(
        SimulatedPeerRequests.prototype,
        "versions",
        (original) =>
          async function versions(this: SimulatedPeerRequests, urls, limits) {
            return { ...(await original.call(this, urls, limits)), server: NEW_RELEASE };
          },
      ),
  },
  {
    name: "emptied member comes back under its old id",
    firstSeed: 4,
    shape: shaped({ kinds: ["wipe"], count: 3 }),
    plant: () =>
      patch(
        SimulatedCluster.prototype,
        "retire",
        (original) =>
          function retire(this: SimulatedCluster, member) {
            original.call(this, member);
            this.start(this.join(member.host, member.bootstrap));
          },
      ),
  },
  {
    name: "write without space taken for done",
    shape: shaped({ kinds: ["noSpace", "crash"], count: 8 }),
    plant: () =>
      patch(
        ProcessFile.prototype,
        "write",
        (original) =>
          function write(this: ProcessFile, offset, bytes, length) {
            try {
              original.call(this, offset, bytes, length);
            } catch (error) {
              if (systemCodeOf(error) !== "ENOSPC") throw error;
            }
          },
      ),
  },
  {
    name: "permission checked at the present auth revision",
    shape: shaped({ kinds: ["auth"], count: 20 }, withAuth),
    plant: () =>
      patch(
        Store.prototype,
        "startApply",
        (original) =>
          function startApply(this: Store, entry, context, shouldYield) {
            if (!this.auth.isEnabled || entry.data === null || entry.data.length === 0) {
              return original.call(this, entry, context, shouldYield);
            }
            const request = etcdserverpb.decodeInternalRaftRequest(entry.data);
            const { header } = request;
            if (header === null || header.authRevision === 0) {
              return original.call(this, entry, context, shouldYield);
            }
            const authRevision = this.auth.revision;
            const data = etcdserverpb.encodeInternalRaftRequest({
              ...request,
              header: { ...header, authRevision },
            });
            return original.call(this, { ...entry, data }, context, shouldYield);
          },
      ),
  },
  {
    name: "renewal acknowledged without a quorum",
    firstSeed: 4,
    shape: shaped({ kinds: ["partition"] }, ({ settings }) => ({
      auth: null,
      settings: {
        ...settings,
        heartbeatIntervalMs: 50,
        electionTimeoutMs: 500,
        preVote: true,
        fastFailover: true,
      },
    })),
    plant: () =>
      patch(
        GrpcMember.prototype,
        "start",
        (original) =>
          function start(this: GrpcMember) {
            const { lessor } = this.store;
            this.replica.leases.renewNow = (id) => {
              const outcome = lessor.renew(id, this.nowMs);
              return typeof outcome === "number" ? outcome : null;
            };
            // The extension hides the bug in most failovers, so the leader discards it, as a Go
            // leader does on the first renewal.
            const promote = lessor.promoteInSteps.bind(lessor);
            lessor.promoteInSteps = ({ nowMs }) => promote({ nowMs, extendMs: 0 });
            return original.call(this);
          },
      ),
  },
  {
    name: "redirect of a write that Raft has seen",
    shape: shaped({ kinds: ["partition", "crash"], profile: "plain" }),
    plant: () =>
      patch(
        GrpcMember.prototype,
        "start",
        (original) =>
          function start(this: GrpcMember) {
            const { proposals } = this.replica;
            const propose = proposals.propose.bind(proposals);
            proposals.propose = (field, request, waiter, ...rest) => {
              propose(field, request, waiter, ...rest);
              const failed = waiter.failed.bind(waiter);
              waiter.failed = () => failed(new RequestError("Redirected"));
            };
            return original.call(this);
          },
      ),
  },
  {
    name: "bound proposal forwarded without its term",
    firstSeed: 7,
    shape: shaped({ kinds: ["maintenance", "pause"], count: 12, profile: "plain" }, () => ({
      releases: [NEW_RELEASE],
    })),
    plant: () =>
      patch(
        RawNode.prototype,
        "propose",
        (original) =>
          function propose(this: RawNode, entries) {
            return original.call(this, entries, false);
          },
      ),
  },
  {
    name: "write submitted again after a snapshot",
    firstSeed: 3,
    shape: shaped(
      { kinds: ["partition", "maintenance"], count: 12, profile: "plain" },
      ({ settings }) => ({
        releases: [NEW_RELEASE],
        clientsCount: 8,
        settings: { ...settings, snapshotCount: 5, snapshotCatchUpEntries: 1, catchUpLogBytes: 0 },
      }),
    ),
    plant: () => patch(PendingRequests.prototype, "forbidResubmission", () => () => {}),
  },
  {
    name: "old HTTP write submitted again because its connection is open",
    shape: lostLeaders,
    plant: () =>
      patch(
        PendingRequests.prototype,
        "mayResubmit",
        (original) =>
          function mayResubmit(this: PendingRequests, idLow) {
            return original.call(this, idLow, Number.NEGATIVE_INFINITY);
          },
      ),
  },
  {
    name: "deposed leader submits its own writes again",
    firstSeed: 20,
    shape: lostLeaders,
    plant: () =>
      patch(
        PendingRequests.prototype,
        "submitted",
        (original) =>
          function submitted(this: PendingRequests, idLow, data, term) {
            return original.call(this, idLow, data, term, false);
          },
      ),
  },
  {
    name: "membership change acknowledged before its commit index is durable",
    shape: shaped({ kinds: ["membership"], count: 8 }),
    plant: () => patch(Wal.prototype, "saveCommitIndex", () => () => {}),
  },
  {
    name: "token of somebody else",
    firstSeed: 3,
    shape: shaped({ kinds: ["auth"], count: 12, profile: "plain" }, withAuth),
    plant: () => {
      let last: { readonly token?: string } = {};
      return patch(
        ClientConnection.prototype,
        "unary",
        (original) =>
          function unary(this: ClientConnection, path, request, options, receiver) {
            // The operator is root, so reusing its token authenticates later calls as root.
            const { metadata } = options;
            if (path.startsWith("/etcdserverpb.Auth/")) last = metadata ?? {};
            else if (metadata !== undefined && last.token !== undefined) {
              const taken = { ...options, metadata: { token: last.token } };
              return original.call(this, path, request, taken, receiver);
            }
            return original.call(this, path, request, options, receiver);
          },
      );
    },
  },
];
