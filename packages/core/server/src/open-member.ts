/** Opens a member with its production dependencies: the disk, peer connections and randomness. */

import { resolve } from "node:path";
import { messageOf, SeededRandom, type StopStack, type Timers } from "@kvorum/base";
import {
  type Bootstrap,
  DEFAULT_QUOTA_BYTES,
  MemberRemoved,
  openCommitThread,
  SERVER_VERSION,
  threadReaders,
} from "@kvorum/member";
import type { CachingResolver } from "@kvorum/net";
import { HttpPeerRequests, HttpTransport, type PeerRequests } from "@kvorum/peer";
import { lmdbEngine, NodeFileSystem, writeIdentity } from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";
import { bcryptHasher } from "./auth/passwords.ts";
import type { TokenAuthority } from "./auth/signed-tokens.ts";
import { GrpcMember, type MemberEnvironment } from "./calls/grpc-member.ts";
import { peerRouter, peerSourceAddress } from "./cluster/peer-addresses.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { toMemberSettings } from "./member/member-settings.ts";
import { oversizedV2Warning } from "./memory/heap-warnings.ts";
import { processHeap } from "./memory/process-heap.ts";
import type { ServerMetrics } from "./metrics/families.ts";
import { peerMetrics } from "./metrics/peer-metrics.ts";
import type { ServerDependencies } from "./server-dependencies.ts";
import type { MemberTls } from "./tls/create-tls.ts";

export interface OpenedMember {
  readonly member: GrpcMember;
  readonly transport: HttpTransport;
  readonly peerRequests: PeerRequests;
}

export interface MemberProcessEnvironment {
  readonly metrics: ServerMetrics;
  /** Null if the WAL provides the member's identity. */
  readonly bootstrap: Bootstrap | null;
  readonly tls: MemberTls;
  /** The token authority, or null if tokens are issued through the Raft log. */
  readonly tokens: TokenAuthority | null;
  readonly names: CachingResolver;
  readonly proposalHooks: Pick<MemberEnvironment, "entryTimes" | "wrapWaiter">;
  readonly stops: StopStack;
  /** Receives the error that stopped the member. */
  readonly report: (error: unknown) => void;
}

/** Only tests may omit a dependency. */
type WiredEnvironment = MemberEnvironment &
  Required<Omit<MemberEnvironment, keyof MemberProcessEnvironment["proposalHooks"]>>;

export async function openMember(
  config: ServerConfig,
  logger: Logger,
  ports: ServerDependencies,
  {
    metrics,
    bootstrap,
    tls,
    tokens,
    names,
    proposalHooks,
    stops,
    report,
  }: MemberProcessEnvironment,
): Promise<OpenedMember> {
  // Node.js seeds Math.random from system entropy, so there is no need to load `node:crypto` for
  // these seeds.
  const newSeed = (): number => Math.floor(Math.random() * 2 ** 32);
  const { fileSystem, engine } = ports.storage ?? diskStorage(config, ports.timers);
  const opened: { transport: HttpTransport | null; member: GrpcMember | null } = {
    transport: null,
    member: null,
  };
  const route = peerRouter(config, () => opened.member?.store.members.list ?? []);
  const httpRequests = new HttpPeerRequests({
    route,
    timers: ports.timers,
    clusterId: () => opened.member?.clusterId ?? null,
    tls: tls.dialPeer,
    names,
    localAddress: peerSourceAddress(config),
  });
  const peerRequests = ports.peers?.requests(httpRequests) ?? httpRequests;
  const heap = ports.heap ?? processHeap();
  const member = await GrpcMember.open(
    toMemberSettings(config),
    {
      dataDir: resolve(config.dataDir),
      walDir: config.walDir === "" ? null : resolve(config.walDir),
    },
    {
      ...ports,
      random: new SeededRandom(newSeed()),
      logger,
      metrics,
      heap,
      onV2Loading: oversizedV2Warning(heap, logger),
      hashSeed: newSeed(),
      passwordHasher: bcryptHasher({ cost: config.bcryptCost }),
      tokens,
      ...proposalHooks,
      fileSystem,
      engine,
      readers: threadReaders(ports),
      openTransport: ({ memberId, clusterId }, receiver) => {
        opened.transport = new HttpTransport({
          ...ports,
          route,
          localId: memberId,
          clusterId,
          peerUrls: config.initialAdvertisePeerUrls.map((url) => url.text),
          serverVersion: SERVER_VERSION,
          snapshotFormat: engine.copies?.format ?? null,
          receiver,
          electionTimeoutMs: config.electionTimeoutMs,
          tls: tls.dialPeer,
          names,
          localAddress: peerSourceAddress(config),
          limits: {
            stalledMs: config.raftReadTimeoutMs,
            writeStalledMs: config.raftWriteTimeoutMs,
          },
          logger: logger.named("rafthttp"),
          observer: peerMetrics(metrics, memberId),
        });
        return ports.peers?.transport(memberId, opened.transport) ?? opened.transport;
      },
      peerRequests,
    } satisfies WiredEnvironment,
    bootstrap,
    { failed: report, removed: () => report(new MemberRemoved()) },
  );
  opened.member = stops.use(member);
  stops.defer(() => httpRequests.close());
  try {
    writeIdentity(fileSystem, member.replica.disk.directory.path, member.replica.disk);
  } catch (error) {
    // A member must be able to start on a full disk.
    logger.warn("failed to save a copy of the member's ID", { error: messageOf(error) });
  }
  return { member, transport: opened.transport!, peerRequests };
}

function diskStorage(
  config: ServerConfig,
  timers: Timers,
): NonNullable<ServerDependencies["storage"]> {
  const isSynced = !config.unsafeNoFsync;
  const fileSystem = new NodeFileSystem({ isSynced });
  // If there is no quota, use the default quota as the initial size. The memory map grows on
  // demand.
  const expectedBytes = config.effectiveQuotaBytes || DEFAULT_QUOTA_BYTES;
  const engine = lmdbEngine({
    fileSystem,
    timers,
    isSynced,
    expectedBytes,
    openCommitThread,
    nowMs: () => performance.now(),
  } satisfies Required<Parameters<typeof lmdbEngine>[0]>);
  return { fileSystem, engine };
}
