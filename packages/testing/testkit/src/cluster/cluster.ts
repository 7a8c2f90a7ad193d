/**
 * A cluster of member processes that run the same or different binaries, on loopback ports or in
 * network namespaces. Provides operator actions (add, remove, promote, update, move the leader) and
 * checks that the members agree.
 *
 * All requests go through client ports. etcd may reject an operation temporarily, for example if
 * the leader was just elected or a peer connected too recently. Such operations are retried up to a
 * time limit, as an operator would do. Any other rejection is thrown.
 */

import { readFileSync } from "node:fs";
import { assert, SeededRandom } from "@kvorum/base";
import { freePorts, HANG_LIMIT_MS, until } from "@kvorum/base/testing";
import type { etcdserverpb } from "@kvorum/proto";
import { StartError } from "../process/server-child.ts";
import type { ServerCommand } from "../process/server-command.ts";
import type { RawClient } from "../raw/client.ts";
import { type Bootstrap, ClusterMember, type MemberPlace } from "./cluster-member.ts";
import { Link, type LinkShape } from "./link.ts";
import type { NamespaceNetwork } from "./network-namespaces.ts";
import { PeerNetwork } from "./peer-network.ts";
import { TcpRelay } from "./tcp-relay.ts";

export interface ClusterOptions {
  /** One command per initial member. The members are named m1, m2 and so on. */
  readonly programs: readonly ServerCommand[];
  /** Flags passed to every member. */
  readonly flags?: readonly string[];
  /**
   * The network to run in, or null for loopback. It must have capacity for members added later. The
   * caller disposes of it.
   */
  readonly network?: NamespaceNetwork | null;
  /**
   * Seed for the TCP relays in front of the peer ports, or null to disable the relays. Relays are
   * only supported on loopback.
   */
  readonly relaySeed?: number | null;
  /**
   * The initial delay and bandwidth of every peer link. Any value, including `{}`, enables the
   * relays and `Cluster.links`.
   */
  readonly peerLink?: LinkShape | undefined;
  readonly parentDirectory?: string | null;
  /** Separate parents for the first members' data directories. The caller removes them. */
  readonly dataParents?: readonly string[] | undefined;
  /**
   * Uses TLS between peers and adds a TLS client port to each member. `flags` must name the
   * certificates. Only supported on loopback.
   */
  readonly hasTls?: boolean;
}

/** The state that all members agree on. */
export interface Agreement {
  readonly revision: number;
  readonly hash: number;
  readonly compactRevision: number;
}

const CLIENT_PORT = 2379;
const PEER_PORT = 2380;
const POLL_MS = 30;
/** Matches transient errors that are worth retrying. */
const TRANSIENT_REJECTION =
  /unhealthy cluster|not enough started members|no leader|leader changed|timed out|is not ready|in sync with leader|connection|no reply/;
const LOG_TAIL_CHARACTERS = 3500;

export class Cluster {
  /** All members in creation order, including those marked as removed. */
  readonly members: ClusterMember[] = [];
  /** The relay for the member at the same index in `members`. Empty if relays are disabled. */
  readonly relays: TcpRelay[] = [];
  readonly network: NamespaceNetwork | null;
  readonly #relaySeed: number | null;
  readonly #links: PeerNetwork | null;
  readonly #flags: readonly string[];
  readonly #parentDirectory: string | null;
  readonly #dataParents: readonly string[];
  readonly #hasTls: boolean;

  private constructor(options: ClusterOptions) {
    this.network = options.network ?? null;
    this.#relaySeed = options.relaySeed ?? (options.peerLink ? 0 : null);
    this.#links = options.peerLink ? new PeerNetwork(this.members, options.peerLink) : null;
    this.#flags = options.flags ?? [];
    this.#parentDirectory = options.parentDirectory ?? null;
    this.#dataParents = options.dataParents ?? [];
    this.#hasTls = options.hasTls ?? false;
  }

  /** Starts a cluster and resolves when every member is serving. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    for (let attempt = 0; ; attempt++) {
      const cluster = new Cluster(options);
      try {
        for (const command of options.programs) await cluster.prepareMember(command);
        const initialCluster = cluster.members.map(namedUrl).join(",");
        for (const member of cluster.members) {
          member.bootstrap = { initialCluster, state: "new" };
          member.launch();
        }
        await cluster.allServing();
        return cluster;
      } catch (error) {
        const logs = cluster.logs();
        await cluster.dispose();
        // Another process may have taken a port between its selection and the bind.
        const portTaken =
          error instanceof StartError && /address already in use/i.test(error.output);
        if (portTaken && attempt < 3) continue;
        throw new Error(`${messageOf(error)}\n${logs}`, { cause: error });
      }
    }
  }

  /** Delays, limits or cuts individual peer links. */
  get links(): PeerNetwork {
    assert(this.#links !== null, "the cluster was started without the peerLink option");
    return this.#links;
  }

  /** Members that have not been removed, whether or not they are running. */
  get present(): ClusterMember[] {
    return this.members.filter((member) => !member.isRemoved);
  }

  /** Members that are running and not paused. */
  get up(): ClusterMember[] {
    return this.present.filter((member) => member.isUp);
  }

  /**
   * Waits until every running member is serving and its ID is known.
   * @throws StartError
   */
  async allServing(limitMs = HANG_LIMIT_MS): Promise<void> {
    await Promise.all(
      this.up.map(async (member) => {
        await member.serving(limitMs);
        await member.status(limitMs);
      }),
    );
  }

  /**
   * Queries the running members and returns the leader that most of them report for the highest
   * known term. Returns null if there is currently no leader.
   */
  async findLeader(): Promise<ClusterMember | null> {
    const responses = await Promise.allSettled(this.up.map((member) => member.status(1000)));
    const votes = new Map<bigint, number>();
    let term = 0;
    for (const response of responses) {
      if (response.status === "rejected") continue;
      const status = response.value;
      if (status.raftTerm < term) continue;
      if (status.raftTerm > term) votes.clear();
      term = status.raftTerm;
      if (status.leader !== 0n) votes.set(status.leader, (votes.get(status.leader) ?? 0) + 1);
    }
    const winner = [...votes].sort((a, b) => b[1] - a[1])[0];
    if (winner === undefined) return null;
    return this.members.find((member) => member.id === winner[0] && member.isUp) ?? null;
  }

  /**
   * Waits for a leader.
   * @throws Error if `limitMs` elapses first.
   */
  async leader(limitMs = HANG_LIMIT_MS): Promise<ClusterMember> {
    let found: ClusterMember | null = null;
    await until(
      async () => {
        found = await this.findLeader();
        return found !== null;
      },
      { limitMs, what: "a leader" },
    );
    return found!;
  }

  async followers(): Promise<ClusterMember[]> {
    const leader = await this.leader();
    return this.up.filter((member) => member !== leader);
  }

  /** Transfers leadership to `target`, and resolves when it is the leader. */
  async moveLeader(target: ClusterMember, limitMs = HANG_LIMIT_MS): Promise<void> {
    await until(
      async () => {
        const leader = await this.leader();
        if (leader === target) return true;
        await this.#passing(leader, "Maintenance/MoveLeader", { targetID: target.id });
        return (await this.findLeader()) === target;
      },
      { limitMs, what: `${target.label} as leader` },
    );
  }

  /**
   * Adds a member through the API and starts it with an empty data directory. Resolves once the
   * process is launched, which may be before it serves requests. A voter serves requests after
   * catching up, and a learner never serves them.
   */
  async addMember(
    command: ServerCommand,
    options: { readonly isLearner?: boolean; readonly flags?: readonly string[] } = {},
  ): Promise<ClusterMember> {
    const member = await this.prepareMember(command);
    if (options.flags !== undefined) member.flags = options.flags;
    const reply = await this.#change<etcdserverpb.MemberAddResponse>("Cluster/MemberAdd", {
      peerURLs: [member.peerUrl],
      isLearner: options.isLearner ?? false,
    });
    assert(reply.member !== null, "MemberAdd answered without the member");
    member.id = reply.member.ID;
    member.bootstrap = this.#joining(reply.members, member);
    member.launch();
    return member;
  }

  /** Creates a member without starting it or adding it to the cluster's membership. */
  async prepareMember(command: ServerCommand): Promise<ClusterMember> {
    const index = this.members.length;
    const member = new ClusterMember({
      name: `m${index + 1}`,
      command,
      place: await this.#relayed(await this.place(index), index),
      flags: this.#flags,
      bootstrap: { initialCluster: "", state: "new" },
      parentDirectory: this.#parentDirectory,
      dataParent: this.#dataParents[index],
    });
    this.members.push(member);
    return member;
  }

  /**
   * Resolves when the cluster has accepted the removal. The process should then exit on its own.
   */
  async removeMember(member: ClusterMember): Promise<void> {
    assert(member.id !== 0n, `${member.label} has no id yet`);
    const via = this.up.find((one) => one !== member) ?? null;
    await this.#change("Cluster/MemberRemove", { ID: member.id }, via);
    member.isRemoved = true;
  }

  /** Promotes a learner, retrying until it has caught up. */
  async promoteMember(member: ClusterMember): Promise<void> {
    // etcd 3.4 followers forward this request, but sending it directly to the leader ensures that
    // it is not lost.
    await this.#change("Cluster/MemberPromote", { ID: member.id }, await this.leader());
  }

  async updateMember(member: ClusterMember, peerUrl: string): Promise<void> {
    await this.#change("Cluster/MemberUpdate", { ID: member.id, peerURLs: [peerUrl] });
  }

  /** Returns the member list as reported by `via`. */
  async memberList(via: ClusterMember): Promise<readonly etcdserverpb.Member[]> {
    const client = await via.control();
    const reply = await client.invoke<etcdserverpb.MemberListResponse>("Cluster/MemberList", {});
    return reply.members;
  }

  /**
   * Waits until all running members have the same revision and hash.
   * @throws Error listing each member's state if they do not converge.
   */
  async agreement(limitMs = HANG_LIMIT_MS): Promise<Agreement> {
    const deadlineMs = performance.now() + limitMs;
    let last = "";
    for (;;) {
      try {
        const states = await hashesOf(this.up);
        const [first] = states;
        assert(first !== undefined, "no member runs");
        last = states.map((one, i) => `${this.up[i]?.label}: ${JSON.stringify(one)}`).join("\n  ");
        if (states.every((one) => JSON.stringify(one) === JSON.stringify(first))) return first;
      } catch (error) {
        last = messageOf(error);
      }
      if (performance.now() > deadlineMs) {
        throw new Error(`the members do not agree after ${limitMs} ms:\n  ${last}`);
      }
      await pause(POLL_MS);
    }
  }

  /** Returns the tail of every member's log, for failure messages. */
  logs(): string {
    return this.members
      .map((member) => {
        const text = readFileSync(member.logPath, { encoding: "utf8", flag: "a+" });
        return `--- ${member.label}${member.isRemoved ? ", removed" : ""}, log ${member.logPath}\n${text.slice(-LOG_TAIL_CHARACTERS)}`;
      })
      .join("\n");
  }

  async dispose(options: { readonly keepFiles: boolean } = { keepFiles: false }): Promise<void> {
    await Promise.all(this.members.map((member) => member.dispose(options)));
    await Promise.all(this.relays.map((relay) => relay.close()));
  }

  /**
   * Allocates addresses for the member at `index`: free loopback ports, or its namespace's address.
   */
  async place(index: number): Promise<MemberPlace> {
    if (this.network === null) {
      const [clientPort, peerPort, tlsClientPort] = await freePorts(this.#hasTls ? 3 : 2);
      return {
        host: "127.0.0.1",
        clientPort: clientPort!,
        peerPort: peerPort!,
        ...(tlsClientPort === undefined ? {} : { tlsClientPort }),
        launcher: [],
        advertisedPeerUrl: null,
      };
    }
    return {
      host: this.network.address(index),
      clientPort: CLIENT_PORT,
      peerPort: PEER_PORT,
      launcher: this.network.launcher(index),
      advertisedPeerUrl: null,
    };
  }

  async #relayed(place: MemberPlace, index: number): Promise<MemberPlace> {
    if (this.#relaySeed === null) return place;
    const relay = await TcpRelay.listen({
      host: place.host,
      port: place.peerPort,
      random: new SeededRandom(this.#relaySeed + this.relays.length),
      route: (socket) =>
        this.#links?.route(socket, this.members[index]!) ?? [new Link(), new Link()],
    });
    this.relays.push(relay);
    const scheme = this.#hasTls ? "https" : "http";
    return { ...place, advertisedPeerUrl: `${scheme}://127.0.0.1:${relay.port}` };
  }

  /** Returns the bootstrap configuration for `joiner` to join a cluster of `members`. */
  #joining(members: readonly etcdserverpb.Member[], joiner: ClusterMember): Bootstrap {
    const pairs = members.flatMap((one) => {
      const name = one.ID === joiner.id ? joiner.name : one.name;
      return one.peerURLs.map((url) => `${name}=${url}`);
    });
    return { initialCluster: pairs.join(","), state: "existing" };
  }

  /** Sends a membership change, retrying on transient errors. */
  async #change<T>(method: string, request: object, via: ClusterMember | null = null): Promise<T> {
    const deadlineMs = performance.now() + HANG_LIMIT_MS;
    for (let attempt = 0; ; attempt++) {
      const member = via ?? this.up[attempt % this.up.length]!;
      try {
        const client = await member.control();
        return await client.invoke<T>(method, request, { timeoutMs: 10_000 });
      } catch (error) {
        const text = messageOf(error);
        // An earlier attempt succeeded, but its response was lost.
        if (attempt > 0 && /member not found/.test(text) && method === "Cluster/MemberRemove") {
          return {} as T;
        }
        if (!TRANSIENT_REJECTION.test(text) || performance.now() > deadlineMs) {
          throw new Error(`${method} through ${member.label}: ${text}`, { cause: error });
        }
        await pause(200);
      }
    }
  }

  async #passing(member: ClusterMember, method: string, request: object): Promise<void> {
    try {
      const client = await member.control();
      await client.invoke(method, request, { timeoutMs: 10_000 });
    } catch (error) {
      if (!TRANSIENT_REJECTION.test(messageOf(error)) && !/not leader/.test(messageOf(error))) {
        throw error;
      }
    }
  }
}

/**
 * Runs `body` with a new cluster, then tears the cluster down. Errors include the tail of every
 * member's log. If KVORUM_KEEP_FAILED is set, the members' files are kept after a failure.
 */
export async function withCluster<T>(
  options: ClusterOptions,
  body: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const cluster = await Cluster.start(options);
  let failed = true;
  try {
    const result = await body(cluster);
    failed = false;
    return result;
  } catch (error) {
    throw new Error(`${messageOf(error)}\n${cluster.logs()}`, { cause: error });
  } finally {
    const keepFiles = failed && (process.env["KVORUM_KEEP_FAILED"] ?? "") !== "";
    await cluster.dispose({ keepFiles });
  }
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function namedUrl(member: ClusterMember): string {
  return `${member.name}=${member.peerUrl}`;
}

/**
 * Returns each member's hash. Hashing all keys is expensive, so this first checks that all members
 * are at the same revision.
 * @throws Error if the revisions differ.
 */
async function hashesOf(members: readonly ClusterMember[]): Promise<Agreement[]> {
  const states = await Promise.all(members.map((member) => member.status()));
  const revisions = states.map((status) => status.header?.revision ?? 0);
  if (new Set(revisions).size > 1) throw new Error(`revisions ${revisions.join(", ")}`);
  return Promise.all(members.map(hashOf));
}

async function hashOf(member: ClusterMember): Promise<Agreement> {
  const client: RawClient = await member.control();
  const reply = await client.invoke<etcdserverpb.HashKVResponse>(
    "Maintenance/HashKV",
    {},
    { timeoutMs: HANG_LIMIT_MS },
  );
  return {
    revision: reply.header?.revision ?? 0,
    hash: reply.hash,
    compactRevision: reply.compactRevision,
  };
}
