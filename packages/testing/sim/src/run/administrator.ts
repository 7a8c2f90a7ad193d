/**
 * The operator of a simulated cluster. It adds, promotes, removes and replaces members, starts
 * newly added members, defragments and transfers leadership, using the same services as any client.
 */

import type { SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import type { MembershipChange } from "../checks/acknowledged-changes.ts";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import type { Credentials } from "../cluster/credentials.ts";
import type { Host } from "../environment/network.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import type { Trace } from "../environment/trace.ts";

/** Receives the response, or the reason why the request failed. */
type Done = (response: Uint8Array | null, error: string | null) => void;

const CLUSTER = "/etcdserverpb.Cluster";
const MAINTENANCE = "/etcdserverpb.Maintenance";
const MAX_MEMBERS = 6;
/** Timeout for each operator request. */
const TIMEOUT_MS = 5000;
/** Interval between checks for members that were added to the cluster but have not been started. */
const POLL_MS = 100;

export class Administrator {
  readonly #cluster: SimulatedCluster;
  readonly #scheduler: Scheduler;
  readonly #trace: Trace;
  readonly #random: SeededRandom;
  /** Hosts that have been, or may have been, added to the cluster. */
  readonly #prepared: Host[] = [];
  readonly counts = { added: 0, promoted: 0, removed: 0, rejected: 0 };
  /** Members with a pending removal request that the cluster may still apply. */
  readonly #removing = new Set<bigint>();
  /** Members whose removal has received a successful response. */
  readonly acknowledgedRemovals = new Set<bigint>();
  /** Returns whether the cluster can tolerate the removal of a healthy member. */
  mayRemove: () => boolean = () => true;
  /** The operator's credentials, or null if it does not authenticate. */
  credentials: Credentials | null = null;
  /** Called when a member's successful response to a membership change arrives. */
  acknowledged: (by: SimulatedMember, change: MembershipChange, durationMs: number) => void =
    () => {};
  /** Breaks the clients' watch streams. */
  moveWatches: () => void = () => {};

  constructor(options: {
    cluster: SimulatedCluster;
    scheduler: Scheduler;
    trace: Trace;
    random: SeededRandom;
  }) {
    this.#cluster = options.cluster;
    this.#scheduler = options.scheduler;
    this.#trace = options.trace;
    this.#random = options.random;
    this.#look();
  }

  addMember({ isLearner }: { isLearner: boolean }): void {
    const present = this.#cluster.members.filter(({ isRemoved }) => !isRemoved).length;
    if (present + this.#prepared.length >= MAX_MEMBERS) return;
    const host = this.#cluster.addHost();
    this.#prepared.push(host);
    const request = etcdserverpb.encodeMemberAddRequest({ peerURLs: [host.url], isLearner });
    this.#call(`${CLUSTER}/MemberAdd`, request, (response) => {
      if (response !== null) this.counts.added++;
    });
  }

  /**
   * Adds a voter whose host starts late, and soon tries to remove it again. A single member has no
   * quorum in the meantime, and the removal races with the start.
   */
  addAndWithdrawVoter(random: SeededRandom): void {
    if (this.known.length !== 1) return;
    const host = this.#cluster.addHost();
    this.#scheduler.after(random.below(1000), () => this.#prepared.push(host));
    const request = etcdserverpb.encodeMemberAddRequest({ peerURLs: [host.url] });
    this.#call(`${CLUSTER}/MemberAdd`, request, (response) => {
      if (response === null) return;
      const { ID } = etcdserverpb.decodeMemberAddResponse(response).member!;
      this.#scheduler.after(random.below(600), () => {
        this.removeById(ID);
        this.#completeRemoval(ID);
      });
    });
  }

  /** A crash can leave a voter listed although Raft has excluded it. The operator then retries. */
  #completeRemoval(id: bigint): void {
    this.#scheduler.after(5 * POLL_MS, () => {
      if (this.hasRemoved(id)) return;
      const store = this.#furthest()?.member?.store;
      if (store?.members.get(id) !== undefined && store.confState?.voters.includes(id) === false)
        this.removeById(id);
      this.#completeRemoval(id);
    });
  }

  promoteLearners(): void {
    for (const id of this.#ids((member) => member.isLearner)) {
      const request = etcdserverpb.encodeMemberPromoteRequest({ ID: id });
      this.#call(`${CLUSTER}/MemberPromote`, request, (response) => {
        if (response !== null) this.counts.promoted++;
      });
    }
  }

  /** Removes a member, then adds a replacement. */
  replaceMember(random: SeededRandom): void {
    this.#remove(random, () => this.addMember({ isLearner: random.chance(1, 2) }));
  }

  removeMember(random: SeededRandom): void {
    this.#remove(random, () => {});
  }

  defragment(member: SimulatedMember): void {
    const request = etcdserverpb.encodeDefragmentRequest({});
    this.#callAt(member, `${MAINTENANCE}/Defragment`, request, () => {});
  }

  moveLeader(random: SeededRandom): void {
    const leader = this.#cluster.leader();
    if (leader === null) return;
    const voters = this.#ids((member) => !member.isLearner).filter((id) => id !== leader.id);
    if (voters.length === 0) return;
    const request = etcdserverpb.encodeMoveLeaderRequest({ targetID: random.pick(voters) });
    this.#callAt(leader, `${MAINTENANCE}/MoveLeader`, request, () => {});
  }

  /** Sends an arbitrary request to a random member. */
  call(path: string, request: Uint8Array, done: Done): void {
    this.#call(path, request, done);
  }

  #remove(random: SeededRandom, done: () => void): void {
    const voters = this.#ids((member) => !member.isLearner);
    if (voters.length < 3 || !this.mayRemove()) return;
    const id = random.pick(voters);
    this.#removing.add(id);
    const request = etcdserverpb.encodeMemberRemoveRequest({ ID: id });
    this.#call(`${CLUSTER}/MemberRemove`, request, (response) => {
      if (response === null) return;
      this.counts.removed++;
      done();
    });
  }

  /** Requests the removal of member `id`, without checking the result. */
  removeById(id: bigint): void {
    const request = etcdserverpb.encodeMemberRemoveRequest({ ID: id });
    this.#call(`${CLUSTER}/MemberRemove`, request, () => {});
  }

  /** Adds a member on a host that previously ran another member. */
  addAt(host: Host, { isLearner }: { isLearner: boolean }): void {
    if (!this.#prepared.includes(host)) this.#prepared.push(host);
    const request = etcdserverpb.encodeMemberAddRequest({ peerURLs: [host.url], isLearner });
    this.#call(`${CLUSTER}/MemberAdd`, request, () => {});
  }

  hasRemoved(id: bigint): boolean {
    return this.#furthest()?.member?.store.members.isRemoved(id) === true;
  }

  get hasOpenRemovals(): boolean {
    for (const id of this.#removing) if (this.hasRemoved(id)) this.#removing.delete(id);
    return this.#removing.size > 0;
  }

  /** The cluster membership as seen by the running member with the highest applied index. */
  get known(): readonly {
    readonly id: bigint;
    readonly isLearner: boolean;
    readonly name: string;
  }[] {
    return this.#furthest()?.member?.store.members.list ?? [];
  }

  #furthest(): SimulatedMember | null {
    let best: SimulatedMember | null = null;
    for (const one of this.#cluster.members) {
      if (one.member === null || one.isRemoved) continue;
      if (best === null || one.member.store.appliedIndex > best.member!.store.appliedIndex)
        best = one;
    }
    return best;
  }

  #ids(test: (member: { readonly isLearner: boolean }) => boolean): bigint[] {
    return this.known.filter(test).map(({ id }) => id);
  }

  /**
   * Periodically starts a member on each prepared host that has been added to the cluster. Also
   * cleans up removed members.
   */
  #look(): void {
    this.#scheduler.after(POLL_MS, () => {
      this.#look();
      const furthest = this.#furthest();
      if (furthest === null) return;
      const { members } = furthest.member!.store;
      for (const host of new Set([...this.#prepared, ...this.#vacatedHosts()])) {
        // Never reuse the ID of an earlier member, even if a lagging member still lists it.
        const own = members.list.find(
          ({ id, peerUrls }) =>
            peerUrls.includes(host.url) && !this.#cluster.members.some((one) => one.id === id),
        );
        if (own === undefined) continue;
        if (this.#prepared.includes(host)) this.#prepared.splice(this.#prepared.indexOf(host), 1);
        const joined = this.#cluster.join(host, {
          kind: "join",
          memberId: own.id,
          clusterId: furthest.member!.clusterId,
          members: members.list.map(({ id, name, peerUrls }) => ({ id, name, peerUrls })),
        });
        this.#note(`${joined.name} joins as ${own.id.toString(16)}`);
        this.#cluster.start(joined);
      }
      for (const member of this.#cluster.members) {
        if (member.isRemoved || !members.isRemoved(member.id)) continue;
        if (member.isUp) this.#rejectStreams(member, furthest);
        else {
          this.#note(`${member.name} is not started again: it was removed`);
          member.isRemoved = true;
        }
      }
    });
  }

  /** The hosts whose members have all left. A MemberAdd that timed out can still add one again. */
  #vacatedHosts(): Host[] {
    const { members } = this.#cluster;
    const occupied = members.filter((one) => one.isUp || !one.isRemoved).map(({ host }) => host);
    return members.map(({ host }) => host).filter((host) => !occupied.includes(host));
  }

  /**
   * Simulates a removed member that connects to a peer's streams and is notified of its own
   * removal.
   */
  #rejectStreams(member: SimulatedMember, by: SimulatedMember): void {
    if (!this.#cluster.isCut(member, by)) this.#cluster.reject(member);
  }

  #call(path: string, request: Uint8Array, done: Done): void {
    const serving = this.#cluster.serving();
    if (serving.length === 0) done(null, "no member serves");
    else this.#callAt(this.#random.pick(serving), path, request, done);
  }

  #callAt(member: SimulatedMember, path: string, request: Uint8Array, done: Done): void {
    const connection = this.#cluster.connect(member);
    if (connection === null) {
      done(null, "not connected");
      return;
    }
    const { credentials } = this;
    if (credentials?.needsLogin === true) {
      credentials.login(connection, () => {
        if (credentials.needsLogin) done(null, "not logged in");
        else this.#callAt(member, path, request, done);
      });
      return;
    }
    const name = path.slice(path.lastIndexOf("/") + 1);
    const sentMs = this.#scheduler.nowMs;
    let isOpen = true;
    const end = (response: Uint8Array | null, error: string | null): void => {
      if (!isOpen) return;
      isOpen = false;
      timer.cancel();
      this.#note(`${name} at ${member.name}: ${error ?? "done"}`);
      if (error !== null) {
        this.counts.rejected++;
        credentials?.rejected(error);
      }
      done(response, error);
    };
    const timer = this.#scheduler.after(TIMEOUT_MS, () => end(null, "deadline exceeded"));
    connection.unary(
      path,
      request,
      {
        timeoutMs: TIMEOUT_MS,
        ...(credentials === null ? {} : { metadata: credentials.metadata }),
      },
      {
        responded: (message) => {
          const change = changeOf(name, request, message);
          if (change?.kind === "removed") this.acknowledgedRemovals.add(change.id);
          if (change !== null) this.acknowledged(member, change, this.#scheduler.nowMs - sentMs);
          end(message, null);
        },
        failed: ({ message }) => end(null, message),
        lost: (reason) => end(null, reason),
      },
    );
  }

  #note(line: string): void {
    this.#trace.note(this.#scheduler.nowMs, line);
  }
}

function changeOf(
  method: string,
  request: Uint8Array,
  response: Uint8Array,
): MembershipChange | null {
  switch (method) {
    case "MemberAdd":
      return { kind: "added", id: etcdserverpb.decodeMemberAddResponse(response).member!.ID };
    case "MemberPromote":
      return { kind: "promoted", id: etcdserverpb.decodeMemberPromoteRequest(request).ID };
    case "MemberRemove":
      return { kind: "removed", id: etcdserverpb.decodeMemberRemoveRequest(request).ID };
    default:
      return null;
  }
}
