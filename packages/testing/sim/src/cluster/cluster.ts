/**
 * A cluster of simulated members: their hosts, their successive incarnations, and the faults that
 * can be injected into them. Any incorrect behavior is recorded in `violations`, which the caller
 * must check.
 */

import { SeededRandom } from "@kvorum/base";
import {
  type Bootstrap,
  type GrpcMember,
  type MemberSettings,
  newBootstrap,
  OutdatedRelease,
  SERVER_VERSION,
} from "@kvorum/server/member";
import { StorageError } from "@kvorum/storage";
import { type CrashKind, MemberDisk } from "../environment/disk.ts";
import { StoredContent } from "../environment/engine.ts";
import type { Host, Network } from "../environment/network.ts";
import { Process } from "../environment/process.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import type { Trace } from "../environment/trace.ts";
import { ClientConnection, type WireOptions } from "./calls.ts";
import { MemberIncarnation, type MemberVariant } from "./member-incarnation.ts";

export const CLUSTER_TOKEN = "simulated";
/** The wall clock at the start of a run: 2026-01-01. */
const WALL_START_MS = 1_767_225_600_000;

export interface ClockSettings {
  /** The speed of the member's monotonic clock relative to true time. */
  readonly rate: number;
  readonly monotonicStartMs: number;
}

/** Settings shared by all members. */
export type CommonSettings = Omit<
  MemberSettings,
  "name" | "serverVersion" | "advertisePeerUrls" | "advertiseClientUrls"
>;

export interface ClusterOptions {
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly trace: Trace;
  readonly random: SeededRandom;
  readonly settings: CommonSettings;
  readonly clientWire: WireOptions;
  readonly progressNotifyIntervalMs: number;
  /**
   * Whether to use signed tokens. Defaults to false, which selects simple tokens. Simple tokens are
   * replicated through the log.
   */
  readonly hasSignedTokens?: boolean;
  readonly variant?: MemberVariant;
  readonly clockOf: () => ClockSettings;
  readonly timerDelayMs: () => number;
  readonly log: ((member: string, line: string) => void) | null;
  /** Called when a new incarnation has opened its disk. */
  readonly opened: (member: SimulatedMember, life: MemberIncarnation) => void;
}

/** A member across all its incarnations. */
export class SimulatedMember {
  readonly name: string;
  readonly host: Host;
  readonly disk: MemberDisk;
  readonly content: StoredContent;
  readonly bootstrap: Bootstrap;
  readonly clock: ClockSettings;
  /** The server version that the member runs after its next start. */
  release: string = SERVER_VERSION;
  /**
   * A callback that runs when startup fails. It is set only if startup is expected to fail because
   * the member's version is older than the cluster version.
   */
  rejected: (() => void) | null = null;
  life: MemberIncarnation | null = null;
  /** CPU time per event. Higher for a slow member. */
  eventCostMs = 0;
  wallOffsetMs = 0;
  /** If set, the wall clock is frozen at this time. */
  wallFrozenAtMs: number | null = null;
  /** Whether the member was removed from the cluster. A removed member is never restarted. */
  isRemoved = false;
  /** Whether the member stays down until the fault phase is over. */
  isHeldDown = false;
  incarnationsCount = 0;
  /**
   * If set, returns the number of steps after which an incarnation runs out of memory. A null
   * result means that it never runs out.
   */
  stepsUntilCrash: (() => number | null) | null = null;
  readonly connections = new Set<ClientConnection>();

  constructor(options: {
    name: string;
    host: Host;
    disk: MemberDisk;
    bootstrap: Bootstrap;
    clock: ClockSettings;
  }) {
    this.name = options.name;
    this.host = options.host;
    this.disk = options.disk;
    this.content = new StoredContent(options.disk);
    this.bootstrap = options.bootstrap;
    this.clock = options.clock;
  }

  get id(): bigint {
    return this.bootstrap.memberId;
  }

  /** The running member, or null if it is down or has not opened its disk yet. */
  get member(): GrpcMember | null {
    return this.life?.process.isAlive === true ? this.life.member : null;
  }

  get isUp(): boolean {
    return this.life !== null;
  }
}

export class SimulatedCluster {
  readonly members: SimulatedMember[] = [];
  readonly violations: string[] = [];
  readonly counts = {
    starts: 0,
    crashes: 0,
    crashPoints: 0,
    stops: 0,
    failures: 0,
    removals: 0,
    damaged: 0,
  };
  readonly crashPointsHit = new Map<string, number>();
  readonly #options: ClusterOptions;
  /** Members that are shutting down gracefully. */
  readonly #stopping = new Set<SimulatedMember>();

  constructor(options: ClusterOptions) {
    this.#options = options;
  }

  get scheduler(): Scheduler {
    return this.#options.scheduler;
  }

  /** Creates the initial members of the cluster. The caller starts each of them. */
  found(count: number): void {
    const names = Array.from({ length: count }, (_, i) => `n${i + 1}`);
    const hosts = names.map((name) => this.#options.network.addHost(name));
    const initialCluster = hosts.map(({ name, url }) => `${name}=${url}`).join(",");
    for (const host of hosts) {
      const bootstrap = newBootstrap({
        name: host.name,
        initialCluster,
        initialClusterToken: CLUSTER_TOKEN,
      });
      this.#add(host, bootstrap);
    }
  }

  /** Creates a host for a member that will be added. */
  addHost(): Host {
    return this.#options.network.addHost(`n${this.#options.network.hosts.length + 1}`);
  }

  /** Creates, but does not start, a member that has been added to the cluster. */
  join(host: Host, bootstrap: Bootstrap): SimulatedMember {
    return this.#add(host, bootstrap);
  }

  #add(host: Host, bootstrap: Bootstrap): SimulatedMember {
    const { random, clockOf } = this.#options;
    const member = new SimulatedMember({
      name: host.name,
      host,
      bootstrap,
      disk: new MemberDisk(new SeededRandom(random.below(2 ** 32))),
      clock: clockOf(),
    });
    this.members.push(member);
    return member;
  }

  find(name: string): SimulatedMember | null {
    return this.members.find((member) => member.name === name) ?? null;
  }

  /** Returns the leader with the highest term among the running members. */
  leader(): SimulatedMember | null {
    let leader: SimulatedMember | null = null;
    let term = -1;
    for (const member of this.members) {
      const node = member.member === null ? null : member.life!.node;
      if (node === null || node.role !== "leader" || node.term <= term) continue;
      leader = member;
      term = node.term;
    }
    return leader;
  }

  /** Returns the members that are serving clients. */
  serving(): SimulatedMember[] {
    return this.members.filter(({ life }) => life?.isServing === true);
  }

  // Lifecycle --------------------------------------------------------------------------------

  start(member: SimulatedMember): void {
    if (member.isUp || member.isRemoved) return;
    const { scheduler, network, random, settings, log, timerDelayMs } = this.#options;
    this.counts.starts++;
    member.incarnationsCount++;
    this.#note(`${member.name} starts`);
    const life: { current: MemberIncarnation | null } = { current: null };
    const process = new Process({
      scheduler,
      clockRate: member.clock.rate,
      // The host stays up, so the monotonic clock continues across process restarts.
      monotonicStartMs: member.clock.monotonicStartMs + scheduler.nowMs * member.clock.rate,
      wallMs: (nowMs) => (member.wallFrozenAtMs ?? nowMs) + WALL_START_MS + member.wallOffsetMs,
      timerDelayMs,
      uncaught: (error) => this.#failed(member, life.current!, error),
    });
    process.eventCostMs = member.eventCostMs;
    life.current = new MemberIncarnation({
      host: member.host,
      network,
      process,
      disk: member.disk,
      content: member.content,
      settings: {
        ...settings,
        name: member.name,
        serverVersion: member.release,
        advertisePeerUrls: [member.host.url],
        advertiseClientUrls: [`http://${member.name}:2379`],
      },
      bootstrap: member.bootstrap,
      random: new SeededRandom(random.below(2 ** 32)),
      progressNotifyIntervalMs: this.#options.progressNotifyIntervalMs,
      hasSignedTokens: this.#options.hasSignedTokens ?? false,
      variant: this.#options.variant ?? {},
      log: log === null ? null : (line) => log(member.name, line),
      failed: (error) => this.#failed(member, life.current!, error),
      removed: () => this.#left(member, life.current!),
      opened: (opened) => this.#options.opened(member, opened),
      published: () => this.#note(`${member.name} serves`),
    });
    member.disk.onCrashPoint = (point) => {
      this.counts.crashPoints++;
      this.crashPointsHit.set(point, (this.crashPointsHit.get(point) ?? 0) + 1);
      this.crash(member, member.disk.random.chance(2, 3) ? "power" : "exit", point);
    };
    member.life = life.current;
    this.limitMemory(member);
    scheduler.after(0, () => process.deliver(() => life.current!.start()));
  }

  crash(member: SimulatedMember, kind: CrashKind, why = "crash"): void {
    const { life } = member;
    if (life === null) return;
    this.counts.crashes++;
    this.#note(`${member.name} ${kind === "power" ? "loses power" : "is killed"}: ${why}`);
    if (kind === "exit") this.#options.network.processExits(member.host);
    this.#end(member, life);
    member.disk.crash(kind);
    member.content.crash(kind);
  }

  /** Stops the member gracefully and calls `done` when it has stopped. */
  stop(member: SimulatedMember, done: () => void = () => {}): void {
    const { life } = member;
    if (life === null || this.#stopping.has(member)) return;
    this.counts.stops++;
    this.#note(`${member.name} stops`);
    this.#stopping.add(member);
    life.process.deliver(() => {
      // Listeners and connections close before the member stops.
      for (const connection of member.connections) connection.closeByServer();
      life.stop().then(
        () => {
          this.#stopping.delete(member);
          if (member.life !== life) return;
          this.#checkLeaks(member, life);
          this.#end(member, life);
          member.disk.crash("exit");
          this.#note(`${member.name} has stopped`);
          done();
        },
        (error: unknown) => {
          this.#stopping.delete(member);
          this.#failed(member, life, error);
        },
      );
    });
  }

  /** Schedules an out-of-memory crash of the current incarnation according to `stepsUntilCrash`. */
  limitMemory(member: SimulatedMember): void {
    const steps = member.stepsUntilCrash?.() ?? null;
    if (steps === null) return;
    member.life?.process.dieAfter(steps, () => this.crash(member, "exit", "out of memory"));
  }

  /**
   * Removes the member permanently, as if its host had been replaced or its disk had been wiped.
   */
  retire(member: SimulatedMember): void {
    member.isRemoved = true;
    if (member.life !== null) this.crash(member, "exit", "retired");
  }

  pause(member: SimulatedMember): void {
    this.#note(`${member.name} is paused`);
    member.life?.process.pause();
  }

  resume(member: SimulatedMember): void {
    if (member.life === null || !member.life.process.isPaused) return;
    this.#note(`${member.name} goes on`);
    member.life.process.resume();
  }

  /** Returns whether the link between two members is cut in either direction. */
  isCut(a: SimulatedMember, b: SimulatedMember): boolean {
    const { network } = this.#options;
    return network.isCut(a.name, b.name) || network.isCut(b.name, a.name);
  }

  /**
   * Notifies the member that it has been removed. This simulates a peer that has applied the
   * removal.
   */
  reject(member: SimulatedMember): void {
    this.#options.network.reject(member.host, member.id);
  }

  /** Sets the member's CPU time per event. */
  slow(member: SimulatedMember, eventCostMs: number): void {
    member.eventCostMs = eventCostMs;
    if (member.life !== null) member.life.process.eventCostMs = eventCostMs;
    this.#note(`${member.name} takes ${eventCostMs} ms for an event`);
  }

  connect(member: SimulatedMember): ClientConnection | null {
    const { life } = member;
    if (life === null || !life.isServing) return null;
    const connection = new ClientConnection(life, this.#options.clientWire);
    member.connections.add(connection);
    return connection;
  }

  #end(member: SimulatedMember, life: MemberIncarnation): void {
    life.process.kill();
    this.#stopping.delete(member);
    member.life = null;
    if (member.host.station?.process === life.process) member.host.station = null;
    for (const connection of member.connections) connection.broken("connection reset");
    member.connections.clear();
  }

  /**
   * Reports an error that occurred while code outside the member was reading the member's store.
   */
  reportCorruption(member: SimulatedMember, error: unknown): void {
    if (member.life !== null) this.#failed(member, member.life, error);
  }

  /**
   * Kills the process of a member that hit a fatal error. Records a violation unless the error was
   * expected.
   */
  #failed(member: SimulatedMember, life: MemberIncarnation, error: unknown): void {
    if (member.life !== life || !life.process.isAlive) return;
    this.counts.failures++;
    const isInjected = member.disk.faultsCount > 0 && isStorageError(error);
    this.#note(`${member.name} fails: ${text(error)}`);
    if (member.disk.damage.explains(error)) this.counts.damaged++;
    else if (isInjected) member.disk.faultsCount = 0;
    else if (error instanceof OutdatedRelease && member.rejected !== null) {
      member.rejected();
      member.rejected = null;
    } else this.violations.push(`${member.name} failed without a fault: ${stackOf(error)}`);
    this.#end(member, life);
    member.disk.crash("exit");
    member.content.crash("exit");
  }

  /** Stops a member that reports its own removal, as production does. */
  #left(member: SimulatedMember, life: MemberIncarnation): void {
    const { network } = this.#options;
    if (member.life !== life) return;
    this.counts.removals++;
    this.#note(`${member.name} leaves`);
    if (!network.rejectedIds.has(member.id) && !this.#isRemovedSomewhere(member)) {
      this.violations.push(`${member.name} left the cluster, but nobody has removed it`);
    }
    member.isRemoved = true;
    this.stop(member);
  }

  #isRemovedSomewhere(member: SimulatedMember): boolean {
    return this.members.some((other) => other.member?.store.members.isRemoved(member.id) === true);
  }

  #checkLeaks(member: SimulatedMember, life: MemberIncarnation): void {
    const timers = life.process.armedTimers();
    if (timers.length > 0) {
      this.violations.push(
        `${member.name} left timers behind when it stopped: ${timers.join("; ")}`,
      );
    }
    const bodies = life.transport?.openBodiesCount ?? 0;
    if (bodies > 0) this.violations.push(`${member.name} left ${bodies} snapshots open`);
  }

  #note(line: string): void {
    this.#options.trace.note(this.scheduler.nowMs, line);
  }
}

/** Returns whether `error` is a StorageError or was caused by one. */
function isStorageError(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) {
    if (at instanceof StorageError) return true;
  }
  return false;
}

function text(error: unknown): string {
  return error instanceof Error ? `${error.name}: ${error.message}` : String(error);
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
