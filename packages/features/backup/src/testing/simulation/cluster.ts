/**
 * Three members that run the backup extension. Raft is replaced with one shared log, which each
 * member copies to a real WAL on its simulated disk.
 */

import { etcdserverpb, type raftpb } from "@kvorum/proto";
import type { ExtensionHost } from "@kvorum/server/extension";
import { type LogRetention, purgeSegments, Wal } from "@kvorum/storage";
import {
  type FaultWorld,
  FaultyObjectStore,
  SimulatedHost,
  type SimulatedProcess,
  simulateExtension,
} from "@kvorum/testkit/faults";
import type { Backups } from "../../member/backups.ts";
import type { Flags } from "../../member/flags.ts";
import { startBackups } from "../../member/start.ts";
import type { BackupSettings } from "../../writer/protocol.ts";
import { applyEntry, type ModelState } from "./model-state.ts";
import { startArchiver } from "./processes.ts";

const WAL = "/data/wal";

export class ModelCluster {
  readonly world: FaultWorld;
  readonly settings: BackupSettings;
  /** Replaces `--backup-max-backlog`, so that a run can change it. */
  maxBacklogBytes = Number.POSITIVE_INFINITY;
  /** If true, the members never purge their logs. */
  keepsWholeLog = false;
  /** Stretches the members' polling, so that a run of months stays short. */
  minPollMs = 0;
  readonly store: FaultyObjectStore;
  /** Objects with changed bytes. Only verification can find them, so `list` may still offer them. */
  readonly corrupted = new Set<string>();
  /** Objects for which the store responds with 403. */
  readonly unreadable = new Set<string>();
  readonly members: readonly ModelMember[];
  /** The committed log by index, with the resulting state and the true time of the commit. */
  readonly history: { entry: raftpb.Entry; state: ModelState; timeMs: number }[];
  leader: ModelMember | null = null;
  #term = 0;

  constructor(world: FaultWorld, settings: BackupSettings) {
    this.world = world;
    this.settings = settings;
    this.store = new FaultyObjectStore(world);
    const entry = { Index: 0, Term: 0, Type: 0, Data: null };
    this.history = [{ entry, state: { index: 0, revision: 1, hash: 0 }, timeMs: 0 }];
    this.members = [1n, 2n, 3n].map((id) => new ModelMember(this, id));
  }

  get lastIndex(): number {
    return this.history.length - 1;
  }

  /** Commits a put, unless the cluster has no quorum. */
  write(): void {
    if (this.leader === null) return;
    const put = { ...etcdserverpb.createPutRequest(), key: this.world.random.bytes(60) };
    const request = { ...etcdserverpb.createInternalRaftRequest(), put };
    this.#commit(etcdserverpb.encodeInternalRaftRequest(request));
  }

  /** Commits a login, which changes no stored data and is archived as an empty entry. */
  login(): void {
    if (this.leader === null) return;
    const request = {
      header: { ID: BigInt(this.history.length) },
      authenticate: { name: "root", simpleToken: "token" },
    };
    this.#commit(etcdserverpb.encodeInternalRaftRequest(request), false);
  }

  corrupt(name: string): void {
    this.corrupted.add(name);
    this.store.corrupt(name);
  }

  truncate(name: string): void {
    this.corrupted.add(name);
    this.store.truncate(name);
  }

  deny(name: string): void {
    this.world.note(`store: denies ${name}`);
    this.unreadable.add(name);
  }

  /** Call it after a member has started, stopped, or lost or regained its network. */
  elect(): void {
    const connected = this.members.filter((member) => member.isConnected);
    if (connected.length < 2) this.leader = null;
    else if (!this.leader?.isConnected) {
      this.leader = this.world.random.pick(connected);
      this.#term++;
      this.#commit(null);
      // A real log starts with the membership, so the first snapshot has an anchor.
      if (this.#term === 1) this.write();
    }
    for (const member of this.members) member.follow();
  }

  #commit(Data: Uint8Array | null, isWrite = true): void {
    const entry = { Index: this.history.length, Term: this.#term, Type: 0, Data };
    const state = applyEntry(this.history.at(-1)!.state, isWrite ? Data : null);
    this.history.push({ entry, state, timeMs: this.world.nowMs });
    for (const member of this.members) member.follow();
  }
}

export class ModelMember {
  readonly id: bigint;
  readonly host: SimulatedHost;
  process: SimulatedProcess | null = null;
  /** Null unless the member is running and is not shutting down. */
  backups: Backups | null = null;
  appliedIndex = 0;
  readonly #cluster: ModelCluster;
  readonly #wal: Wal;
  #isPartitioned = false;
  #isSlow = false;
  /** When the member lost contact with the leader, or null if it is in contact. */
  #silentSinceMs: number | null = null;
  #retentions: LogRetention[] = [];
  #onApplied = (): void => {};
  #stop = async (): Promise<void> => {};

  constructor(cluster: ModelCluster, id: bigint) {
    this.#cluster = cluster;
    this.id = id;
    this.host = new SimulatedHost(cluster.world, `m${id}`);
    const fileSystem = this.host.disk.fileSystem();
    fileSystem.makeDirectory("/data");
    const options = { metadata: Uint8Array.of(1), segmentBytes: 1024, nowMs: () => 0 };
    this.#wal = Wal.create({ ...options, fileSystem, directory: WAL });
  }

  get isConnected(): boolean {
    return this.process !== null && !this.#isPartitioned;
  }

  get #hasLeader(): boolean {
    return this.isConnected && this.#cluster.leader !== null;
  }

  start(): void {
    if (this.process !== null) return;
    const { settings, world } = this.#cluster;
    const process = this.host.spawn();
    world.note(`${process.name}: starting`);
    this.process = process;
    this.#retentions = [];
    this.#onApplied = () => {};
    process.onExit(() => {
      world.note(`${process.name}: exited`);
      this.process = this.backups = null;
      this.#cluster.elect();
    });
    const { host, serve, stop } = simulateExtension<ExtensionHost<Flags>>(
      process,
      this.#host(process),
    );
    this.#stop = stop;
    const run = async (): Promise<void> => {
      const backups = await startBackups(host, settings, (member) =>
        startArchiver(process, this.#cluster, member),
      );
      // A member serves clients once it has caught up with a leader.
      while (!this.#hasLeader) await process.sleep(500);
      this.#apply();
      this.backups = backups;
      serve();
    };
    run().catch((error: unknown) => world.fail(error));
    this.#cluster.elect();
  }

  async stop(): Promise<void> {
    if (this.backups === null) return this.process?.kill();
    this.backups = null;
    await this.#stop();
  }

  /** Returns a function that reconnects the member. */
  partition(): () => void {
    const set = (isPartitioned: boolean): void => {
      this.#cluster.world.note(`m${this.id}: ${isPartitioned ? "partitioned" : "reconnected"}`);
      this.#isPartitioned = isPartitioned;
      this.#cluster.elect();
    };
    set(true);
    return () => set(false);
  }

  /** The member stays in contact with the leader, but applies one entry every few seconds. */
  slowDown(): () => void {
    const { world } = this.#cluster;
    world.note(`m${this.id}: falling behind`);
    this.#isSlow = true;
    const stop = world.every([2000, 9000], () => this.#hasLeader && this.#apply(1));
    return () => {
      stop();
      this.#isSlow = false;
      this.follow();
    };
  }

  /** Applies the committed entries after a short delay, if the member is in contact with the leader. */
  follow(): void {
    const { world } = this.#cluster;
    this.#silentSinceMs = this.#hasLeader ? null : (this.#silentSinceMs ?? world.nowMs);
    this.process?.timers.after(world.random.below(50), () => this.#hasLeader && this.#apply());
  }

  #apply(count = this.#isSlow ? 0 : Number.POSITIVE_INFINITY): void {
    const entries = this.#cluster.history
      .slice(this.appliedIndex + 1, this.appliedIndex + 1 + count)
      .map(({ entry }) => entry);
    if (entries.length === 0) return;
    const { Index: commit, Term: term } = entries.at(-1)!;
    this.#wal.append({ entries, hardState: { term, vote: 0n, commit } });
    this.#wal.sync();
    this.appliedIndex = commit;
    this.#onApplied();
    if (this.backups === null || this.#cluster.keepsWholeLog) return;
    this.#wal.release(commit);
    const { fileSystem } = this.process!;
    const maxBytes = this.#cluster.maxBacklogBytes;
    const retentions = this.#retentions.map(({ firstIndex }) => ({ firstIndex, maxBytes }));
    purgeSegments({ fileSystem, directory: WAL, keep: 1, retentions });
  }

  #host(process: SimulatedProcess) {
    const cluster = this.#cluster;
    const member = this;
    const current = () => cluster.history[this.appliedIndex]!;
    const replica = {
      id: this.id,
      clusterId: 0xc1n,
      applySettings: { minLeaseTtlSeconds: 2, maxLearners: 1 },
      directories: { wal: WAL, snap: "/data/snap" },
      get applied() {
        return { index: current().entry.Index, term: current().entry.Term };
      },
      get revision() {
        return current().state.revision;
      },
      get leaderSilenceMs() {
        return cluster.world.nowMs - (member.#silentSinceMs ?? cluster.world.nowMs);
      },
      clockOffsetsMs: [],
      status: () => ({ leaderId: cluster.leader?.id ?? 0n }),
      logSynced: async () => true,
      readIndex: async () => {
        await process.sleep(this.#hasLeader ? 5 : 7000);
        if (!this.#hasLeader) return new Error("etcdserver: request timed out");
        this.#apply();
        for (const { lastIndex } = cluster; this.appliedIndex < lastIndex;)
          await process.sleep(200);
        return null;
      },
      async exportSnapshot() {
        const bytes = Buffer.from(JSON.stringify(current().state));
        const sizeBytes = bytes.length;
        const read = (offset: number, length: number, target: Uint8Array): Uint8Array =>
          target.subarray(0, bytes.copy(target, 0, offset, offset + length));
        return { ...replica.applied, sizeBytes, keyspace: {}, read, close() {} };
      },
    };
    return {
      replica,
      timers: {
        ...process.timers,
        after: (delayMs: number, callback: () => void) =>
          process.timers.after(Math.max(delayMs, cluster.minPollMs), callback),
      },
      config: { heartbeatIntervalMs: 100 },
      flags: { "backup-max-backlog": "1GiB", "backup-work-dir": "" },
      retainLog: (retention: LogRetention) => this.#retentions.push(retention),
      onApplied: (listener: () => void) => {
        this.#onApplied = listener;
      },
      publishStatus() {},
      clusterStatus: async () => cluster.members.map((other) => this.#reportOf(other)),
    };
  }

  #reportOf(other: ModelMember) {
    const identity = { member: { ID: other.id, name: other.host.name }, isLocal: other === this };
    if (other.backups === null || (other !== this && !(this.isConnected && other.isConnected))) {
      return { ...identity, state: "unreachable" };
    }
    const status = { isServing: true, sections: { backup: other.backups.status() } };
    return { ...identity, state: "reported", status };
  }
}
