/**
 * The simulated network between members. Each directed link has its own latency, message loss,
 * duplication and reordering. A link can also be clogged, which delays all messages, or cut, which
 * drops all messages. Messages are serialized, so members never share an object.
 *
 * As in the real transport, a link has one stream for entries and one for all other messages. Each
 * has a limited bandwidth, and drops messages while its send queue is full.
 *
 * With some seeds, a message that is in flight while its target restarts is delivered to the new
 * incarnation. This cannot happen with TCP, but Raft must tolerate it.
 */

import type { Random } from "@kvorum/base";
import type { PeerReceiver, PeerServices } from "@kvorum/peer";
import { raftpb } from "@kvorum/proto";
import { MessageType, messageTypeName } from "@kvorum/raft";
import { type Process, SimulatedCrash } from "./process.ts";
import type { Scheduler } from "./scheduler.ts";
import { SendQueue } from "./send-queue.ts";
import type { Trace } from "./trace.ts";

/** Network behavior. Probabilities are per thousand. */
export interface NetworkSettings {
  readonly meanDelayMs: number;
  readonly lossPermille: number;
  readonly doublePermille: number;
  /** Whether messages on a link may be reordered. */
  readonly reorders: boolean;
  /** Whether a new incarnation receives messages sent to the previous one. */
  readonly deliversToLaterLife: boolean;
  /** Snapshot transfer rate, in bytes per millisecond. */
  readonly snapshotBytesPerMs: number;
  readonly streamBytesPerMs: number;
  readonly streamQueueBytes: number;
}

export const calmNetwork: NetworkSettings = {
  meanDelayMs: 1,
  lossPermille: 0,
  doublePermille: 0,
  reorders: false,
  deliversToLaterLife: false,
  snapshotBytesPerMs: 10_000,
  streamBytesPerMs: 1_000_000,
  streamQueueBytes: 16 << 20,
};

/** A running member as seen by the network. */
export interface Station {
  readonly process: Process;
  readonly memberId: bigint;
  readonly receiver: PeerReceiver;
  /** Records a sender's URL, so that the member can respond to peers that it does not know yet. */
  readonly discovered: (id: bigint, url: string) => void;
  readonly services: () => PeerServices;
  readonly serverVersion: string;
  readonly startedMs: number;
}

/** A host on which a member can run. Its peer URL never changes. */
export class Host {
  readonly name: string;
  readonly url: string;
  /** The member running on this host, or null if there is none. */
  station: Station | null = null;

  constructor(name: string) {
    this.name = name;
    this.url = `http://${name}:2380`;
  }
}

class Link {
  readonly appendQueue = new SendQueue();
  readonly messageQueue = new SendQueue();
  isCut = false;
  cloggedUntilMs = 0;
  appendDelayMs = 0;
  lastDeliveryMs = 0;
  /** The time at which the link last became usable. */
  healedMs = 0;
}

export class Network {
  settings: NetworkSettings = calmNetwork;
  /** Members that were notified of their removal. The notifying peer may have gone down since. */
  readonly rejectedIds = new Set<bigint>();
  readonly counts = {
    delivered: 0,
    lost: 0,
    overflowed: 0,
    doubled: 0,
    snapshots: 0,
    snapshotsCut: 0,
  };
  /** Probability, per thousand, that a snapshot transfer is interrupted. */
  snapshotCutPermille = 0;
  /** Whether the connection of the next non-Raft request stalls, as TCP does under packet loss. */
  stallsRequest: () => boolean = () => false;
  /** Called for each message that a member sends. */
  onSend: (message: raftpb.Message) => void = () => {};
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly trace: Trace;
  readonly #hosts = new Map<string, Host>();
  readonly #links = new Map<string, Link>();

  constructor(options: { scheduler: Scheduler; random: Random; trace: Trace }) {
    this.scheduler = options.scheduler;
    this.random = options.random;
    this.trace = options.trace;
  }

  addHost(name: string): Host {
    const host = new Host(name);
    this.#hosts.set(host.url, host);
    return host;
  }

  hostOf(url: string): Host | null {
    return this.#hosts.get(url) ?? null;
  }

  get hosts(): readonly Host[] {
    return [...this.#hosts.values()];
  }

  // Faults -----------------------------------------------------------------------------------

  cut(from: string, to: string): void {
    this.#link(from, to).isCut = true;
  }

  heal(from: string, to: string): void {
    const link = this.#link(from, to);
    if (!link.isCut) return;
    link.isCut = false;
    link.healedMs = this.scheduler.nowMs;
  }

  healAll(): void {
    for (const link of this.#links.values()) {
      if (link.isCut) link.healedMs = this.scheduler.nowMs;
      link.isCut = false;
      link.cloggedUntilMs = 0;
      link.appendDelayMs = 0;
    }
  }

  clog(from: string, to: string, durationMs: number): void {
    this.#link(from, to).cloggedUntilMs = this.scheduler.nowMs + durationMs;
  }

  /** Simulates a backlog on the stream that carries entries. Other messages overtake them. */
  delayAppends(from: string, to: string, delayMs: number): void {
    this.#link(from, to).appendDelayMs = delayMs;
  }

  /** Simulates the streams between two hosts breaking and reconnecting. */
  breakStreams(a: string, b: string): void {
    this.#link(a, b).healedMs = this.scheduler.nowMs;
    this.#link(b, a).healedMs = this.scheduler.nowMs;
  }

  /**
   * Notifies the member on `observer` that the member `down` is unreachable: the streams to it have
   * closed, and new connections are refused.
   */
  reportDown(observer: Host, down: Station): void {
    const { station } = observer;
    if (station === null || station === down) return;
    this.scheduler.after(3 * this.settings.meanDelayMs, () => {
      if (observer.station !== station) return;
      station.process.deliver(() => station.receiver.reportDown(down.memberId));
    });
  }

  /**
   * Simulates a member's process exiting while its host stays up. Reachable peers see connection
   * resets.
   */
  processExits(host: Host): void {
    if (host.station === null) return;
    for (const peer of this.#hosts.values()) {
      if (this.isCut(host.name, peer.name) || this.isCut(peer.name, host.name)) continue;
      this.reportDown(peer, host.station);
    }
  }

  isCut(from: string, to: string): boolean {
    return this.#link(from, to).isCut;
  }

  // Transmission -----------------------------------------------------------------------------

  /**
   * Returns the true time at which the current connection between two hosts started. Returns null
   * if either host is down or the hosts are disconnected.
   */
  connectedSinceMs(a: Host, b: Host): number | null {
    if (a.station === null || b.station === null || b.station.process.isPaused) return null;
    const there = this.#link(a.name, b.name);
    const back = this.#link(b.name, a.name);
    if (there.isCut || back.isCut) return null;
    const sinceMs = Math.max(
      a.station.startedMs,
      b.station.startedMs,
      there.healedMs,
      back.healedMs,
    );
    // Streams are established within 20 ms.
    return sinceMs + 20 > this.scheduler.nowMs ? null : sinceMs;
  }

  delayMs(): number {
    const { meanDelayMs } = this.settings;
    if (meanDelayMs === 0) return 0;
    // Half of the messages take at most the mean delay. One in a hundred takes much longer.
    const spread = this.random.below(1000) / 1000;
    const tail = this.random.below(100) === 0 ? 10 : 1;
    return meanDelayMs * (0.1 + 1.8 * spread) * tail;
  }

  /** See `PeerTransport.proposalCapacityOf`. */
  proposalCapacity(from: Host, to: Host, nowMs: number): number {
    const { messageQueue } = this.#link(from.name, to.name);
    return this.settings.streamQueueBytes / 2 - messageQueue.bytesAt(nowMs);
  }

  /** Sends messages from one member to another, in order. */
  send(from: Host, to: Host, messages: readonly raftpb.Message[], nowMs: number): void {
    const link = this.#link(from.name, to.name);
    const { settings } = this;
    for (const message of messages) this.onSend(message);
    if (link.isCut) {
      this.counts.lost += messages.length;
      return;
    }
    const group: Uint8Array[] = [];
    let groupSentMs = nowMs;
    for (const message of messages) {
      if (this.#happens(settings.lossPermille)) {
        this.counts.lost++;
        continue;
      }
      const bytes = raftpb.encodeMessage(message);
      const isAppend = message.type === MessageType.MsgApp;
      const queue = isAppend ? link.appendQueue : link.messageQueue;
      if (queue.bytesAt(nowMs) >= settings.streamQueueBytes) {
        this.#overflow(from, message.to);
        continue;
      }
      const earliestMs = Math.max(nowMs, link.cloggedUntilMs);
      const sentMs = queue.add(bytes.length, earliestMs, settings.streamBytesPerMs);
      if (link.appendDelayMs > 0 && isAppend) {
        this.#deliver(from, to, [bytes], sentMs + link.appendDelayMs, null);
      } else if (settings.reorders) this.#deliver(from, to, [bytes], sentMs + this.delayMs(), null);
      else {
        group.push(bytes);
        groupSentMs = Math.max(groupSentMs, sentMs);
      }
      // A transport must never duplicate a proposal, because the proposal would be applied twice.
      // The same is true in etcd.
      const mayDouble = message.type !== MessageType.MsgProp;
      if (mayDouble && this.#happens(settings.doublePermille)) {
        this.counts.doubled++;
        this.#deliver(from, to, [bytes], sentMs + this.delayMs() * 3, null);
      }
    }
    if (group.length > 0) this.#deliver(from, to, group, groupSentMs + this.delayMs(), link);
  }

  #overflow({ station }: Host, targetId: bigint): void {
    this.counts.overflowed++;
    station?.process.complete(0, () => station.receiver.reportUnreachable(targetId));
  }

  /**
   * @param ordered - the link whose message order must be preserved, or null to allow reordering.
   */
  #deliver(from: Host, to: Host, group: Uint8Array[], atMs: number, ordered: Link | null): void {
    const link = this.#link(from.name, to.name);
    let timeMs = atMs;
    if (ordered !== null) {
      timeMs = Math.max(timeMs, ordered.lastDeliveryMs);
      ordered.lastDeliveryMs = timeMs;
    }
    const life = to.station?.process ?? null;
    this.scheduler.at(timeMs, () => {
      const station = to.station;
      if (station === null || link.isCut) return;
      if (station.process !== life && !this.settings.deliversToLaterLife) return;
      station.process.deliver(() => this.#receive(from, to, station, group));
    });
  }

  #receive(from: Host, to: Host, station: Station, group: readonly Uint8Array[]): void {
    const messages: raftpb.Message[] = [];
    for (const bytes of group) {
      const message = raftpb.decodeMessage(bytes.slice());
      if (message.to !== station.memberId) continue;
      if (station.receiver.isRemoved(message.from)) {
        this.reject(from, message.from);
        continue;
      }
      this.counts.delivered++;
      station.discovered(message.from, from.url);
      messages.push(message);
      this.trace.note(
        this.scheduler.nowMs,
        `${from.name}>${to.name} ${messageTypeName(message.type)} ${message.term}/${message.logTerm}/${message.index}+${message.entries.length} c${message.commit}${message.reject ? " reject" : ""}`,
      );
    }
    if (messages.length > 0) station.receiver.receive(messages);
  }

  /** Notifies the sender that it has been permanently removed from the cluster. */
  reject(sender: Host, senderId: bigint): void {
    this.rejectedIds.add(senderId);
    this.scheduler.after(this.delayMs(), () => {
      const station = sender.station;
      if (station === null || station.memberId !== senderId) return;
      station.process.deliver(() => station.receiver.removedFromCluster());
    });
  }

  #happens(permille: number): boolean {
    return permille > 0 && this.random.below(1000) < permille;
  }

  #link(from: string, to: string): Link {
    const key = `${from}>${to}`;
    let link = this.#links.get(key);
    if (link === undefined) {
      link = new Link();
      this.#links.set(key, link);
    }
    return link;
  }
}

/** Runs `action` and ignores the SimulatedCrash that is thrown if its process has died. */
export function unlessDead(action: () => void): void {
  try {
    action();
  } catch (error) {
    if (!(error instanceof SimulatedCrash)) throw error;
  }
}
