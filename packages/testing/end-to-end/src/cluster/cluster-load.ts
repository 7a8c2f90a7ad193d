/**
 * Runs the `history` workloads with many clients on every member of a cluster. Each client has one
 * request in flight. All requests, responses and watch responses are recorded in one history.
 *
 * Each client is pinned to a member: it waits while the member is down and resumes when the member
 * is back. Clients sleep between requests to avoid saturating the host. Otherwise members would
 * always lag, and no fault would hit a member that is caught up.
 */

import { SeededRandom } from "@kvorum/base";
import {
  type ClusterMember,
  type HistoryRecorder,
  type Operation,
  pause,
  type RawClient,
  WorkloadClient,
  type WorkloadProfile,
} from "@kvorum/testkit";
import { MemberLog } from "./member-log.ts";
import { performCall } from "./recorded-call.ts";
import { RecordedWatch } from "./recorded-watch.ts";

export interface ClusterLoadOptions {
  readonly recorder: HistoryRecorder;
  readonly seed: number;
  /** Each member gets one client per profile. */
  readonly profiles: readonly WorkloadProfile[];
  /** Delay between a client's requests. */
  readonly restMs: number;
  /**
   * Request timeout. Defaults to 10 s, which is longer than any member takes to reject a request.
   */
  readonly timeoutMs?: number;
  readonly leaseTtlSeconds?: number;
  readonly maxWatches?: number;
}

const RETRY_MS = 25;
const MIN_MEASURED_REQUESTS = 50;

/** Counts of completed requests, by outcome. */
export interface LoadCounts {
  done: number;
  rejected: number;
  unknown: number;
}

export class ClusterLoad {
  readonly recorder: HistoryRecorder;
  readonly counts: LoadCounts = { done: 0, rejected: 0, unknown: 0 };
  /** Number of occurrences of each error, by message. */
  readonly errors = new Map<string, number>();
  readonly #options: ClusterLoadOptions;
  readonly #clients: LoadClient[] = [];
  readonly #logs = new Map<ClusterMember, MemberLog>();
  #nextClient = 0;
  #bestPerSecond = 0;
  #stopping = false;

  constructor(members: readonly ClusterMember[], options: ClusterLoadOptions) {
    this.#options = options;
    this.recorder = options.recorder;
    for (const member of members) this.addMember(member);
  }

  /** Starts clients for a member. */
  addMember(member: ClusterMember): void {
    const log = new MemberLog({
      recorder: this.recorder,
      member,
      clientNumber: this.#nextClient++,
      prevKv: this.#logs.size % 2 === 0,
    });
    this.#logs.set(member, log);
    for (const profile of this.#options.profiles) {
      const number = this.#nextClient++;
      const workload = new WorkloadClient({
        profile,
        random: new SeededRandom(this.#options.seed * 1000 + number),
        client: number,
        // The listAppend profile expects every value it reads to be a list, so the other profiles
        // use different prefixes.
        prefix: profile === "listAppend" ? "append/" : profile === "locks" ? "locks/" : "hot/",
        ...(this.#options.leaseTtlSeconds === undefined
          ? {}
          : { leaseTtlSeconds: this.#options.leaseTtlSeconds }),
        ...(this.#options.maxWatches === undefined ? {} : { maxWatches: this.#options.maxWatches }),
      });
      this.#clients.push(
        new LoadClient({ load: this, options: this.#options, member, number, workload }),
      );
    }
  }

  /** Stops the clients of a removed member. Their operations stay in the history. */
  async removeMember(member: ClusterMember): Promise<void> {
    const log = this.#logs.get(member);
    this.#logs.delete(member);
    await Promise.all(
      this.#clients.filter((client) => client.member === member).map((client) => client.stop()),
    );
    await log?.stop();
  }

  /** Allocates a client number for an external client that records into the same history. */
  takeClientNumber(): number {
    return this.#nextClient++;
  }

  /**
   * Waits for `count` more requests to succeed, and measures the throughput while waiting.
   * @throws Error if `limitMs` elapses first.
   */
  async waitForResponses(count: number, limitMs: number): Promise<void> {
    const before = this.counts.done;
    const wanted = before + count;
    const startedAtMs = performance.now();
    const deadlineMs = startedAtMs + limitMs;
    while (this.counts.done < wanted) {
      if (performance.now() > deadlineMs) {
        throw new Error(
          `only ${this.counts.done + count - wanted} of ${count} requests answered in ${limitMs} ms; ` +
            `errors: ${this.errorsText()}`,
        );
      }
      await pause(10);
    }
    const done = this.counts.done - before;
    if (done < MIN_MEASURED_REQUESTS) return;
    const perSecond = (1000 * done) / (performance.now() - startedAtMs);
    this.#bestPerSecond = Math.max(this.#bestPerSecond, perSecond);
  }

  /** The highest throughput measured by any `waitForResponses` call, in successful requests per second. */
  get bestPerSecond(): number {
    return this.#bestPerSecond;
  }

  /** Stops sending requests and waits for those in flight. Watches keep running. */
  async stopRequests(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#clients.map((client) => client.stopRequests()));
  }

  /**
   * Waits until every member's log and every watch has reached `revision`, then cancels all
   * watches.
   * @returns the number of watches that must have received every event up to `revision`.
   */
  async stopWatches(revision: number, limitMs: number): Promise<number> {
    try {
      await Promise.all([...this.#logs.values()].map((log) => log.reached(revision, limitMs)));
      const complete = await Promise.all(
        this.#clients.map((client) => client.completeWatches(revision, limitMs)),
      );
      return complete.reduce((sum, count) => sum + count, 0);
    } finally {
      await Promise.all(this.#clients.map((client) => client.stop()));
      await Promise.all([...this.#logs.values()].map((log) => log.stop()));
    }
  }

  /** @internal */
  get isStopping(): boolean {
    return this.#stopping;
  }

  /** @internal Counts a completed operation. */
  count(operation: Operation): void {
    if (operation.outcome === "done") this.counts.done++;
    else if (operation.outcome === "rejected") this.counts.rejected++;
    else this.counts.unknown++;
    if (operation.outcome !== "done") {
      const text = operation.reason.replace(/\d{3,}/g, "N");
      this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
    }
  }

  errorsText(): string {
    return [...this.errors]
      .sort((a, b) => b[1] - a[1])
      .map(([text, count]) => `${count} x ${text}`)
      .join("; ");
  }
}

class LoadClient {
  readonly member: ClusterMember;
  readonly #load: ClusterLoad;
  readonly #options: ClusterLoadOptions;
  readonly #number: number;
  readonly #workload: WorkloadClient;
  readonly #watches: RecordedWatch[] = [];
  readonly #loop: Promise<void>;
  #client: RawClient | null = null;
  #isRunning = true;

  constructor(options: {
    readonly load: ClusterLoad;
    readonly options: ClusterLoadOptions;
    readonly member: ClusterMember;
    readonly number: number;
    readonly workload: WorkloadClient;
  }) {
    this.#load = options.load;
    this.#options = options.options;
    this.member = options.member;
    this.#number = options.number;
    this.#workload = options.workload;
    this.#loop = this.#run();
  }

  async stopRequests(): Promise<void> {
    this.#isRunning = false;
    await this.#loop;
    this.#client?.close();
  }

  /**
   * @returns the number of this client's watches known to have received every event up to
   *   `revision`.
   */
  async completeWatches(revision: number, limitMs: number): Promise<number> {
    const complete = await Promise.all(
      this.#watches.map((watch) => watch.complete(revision, limitMs)),
    );
    return complete.filter((isComplete) => isComplete).length;
  }

  async stop(): Promise<void> {
    await this.stopRequests();
    await Promise.all(this.#watches.splice(0).map((watch) => watch.stop()));
  }

  async #run(): Promise<void> {
    while (this.#isRunning && !this.#load.isStopping) {
      const client = await this.#connected();
      if (client === null) await pause(RETRY_MS);
      else await this.#step(client);
    }
  }

  async #connected(): Promise<RawClient | null> {
    if (this.#client?.connection.isOpen === true) return this.#client;
    this.#client?.close();
    this.#client = null;
    if (this.member.pid === null) return null;
    try {
      this.#client = await this.member.connect();
    } catch {
      return null; // The member is down or starting; the loop retries.
    }
    return this.#client;
  }

  async #step(client: RawClient): Promise<void> {
    const step = this.#workload.next();
    switch (step.kind) {
      case "call": {
        const operation = await performCall(step.call, {
          recorder: this.#options.recorder,
          client,
          clientNumber: this.#number,
          member: this.member,
          timeoutMs: this.#options.timeoutMs ?? 10_000,
        });
        this.#workload.ended(operation);
        this.#load.count(operation);
        if (operation.outcome !== "done") await pause(RETRY_MS);
        break;
      }
      case "watch":
        this.#watches.push(
          new RecordedWatch({
            recorder: this.#options.recorder,
            member: this.member,
            clientNumber: this.#number,
            request: step.request,
          }),
        );
        break;
      case "unwatch":
        await this.#watches.shift()?.stop();
        break;
      case "progress":
        for (const watch of this.#watches) watch.requestProgress();
        break;
    }
    await pause(this.#options.restMs);
  }
}
