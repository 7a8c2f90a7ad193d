/**
 * A client of the simulated cluster. It sends its workload's requests to a random member, one at a
 * time. It also handles timeouts, switches members and resumes its watches. The history recorder
 * receives all of its requests and responses.
 */

import type { SeededRandom } from "@kvorum/base";
import {
  type HistoryRecorder,
  isPlainPage,
  type Operation,
  type WorkloadClient,
} from "@kvorum/testkit";
import type { Scheduler } from "../environment/scheduler.ts";
import type { Trace } from "../environment/trace.ts";
import type { ClientConnection, Departure, StreamReceiver } from "./calls.ts";
import { ClientWatches } from "./client-watches.ts";
import type { SimulatedCluster, SimulatedMember } from "./cluster.ts";
import type { Credentials } from "./credentials.ts";
import { receiveChunks } from "./range-chunks.ts";
import { codecs, encodeCall, RANGE_STREAM_PATH, redirectMetadata } from "./rpc.ts";

/** Delay before retrying when no member is available. */
const RETRY_MS = 40;

/**
 * Methods that the client may retry unchanged after an unknown outcome. Such a request may execute
 * twice.
 */
const repeatable: ReadonlySet<string> = new Set(["Put", "DeleteRange"]);

/** Assigned to the clients round-robin. */
const DEPARTURES: readonly Departure[] = ["prompt", "late", "never", "prompt"];

export interface ClientOptions {
  readonly number: number;
  readonly cluster: SimulatedCluster;
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly random: SeededRandom;
  readonly recorder: HistoryRecorder;
  readonly workload: Pick<WorkloadClient, "next" | "ended">;
  readonly meanThinkMs: number;
  /** Returns whether this client may use `member`. */
  readonly mayUse: (member: SimulatedMember) => boolean;
  /** Selects the members that get most requests. If set, each request chooses its member again. */
  readonly prefer?: (members: readonly SimulatedMember[]) => readonly SimulatedMember[];
  /** Each call picks one of these timeouts. */
  readonly timeoutsMs: readonly number[];
  /** Null if the client does not authenticate. */
  readonly credentials: Credentials | null;
  /** Credentials for the client's watches. The permission checker ignores watches. */
  readonly watchCredentials: Credentials | null;
}

export class SimulatedClient {
  readonly #options: ClientOptions;
  readonly #watches: ClientWatches;
  #connection: ClientConnection | null = null;
  #member: SimulatedMember | null = null;
  #hasStopped = false;
  #isIdle = true;

  constructor(options: ClientOptions) {
    this.#options = options;
    const { number, scheduler, random, recorder } = options;
    this.#watches = new ClientWatches({
      number,
      scheduler,
      random,
      recorder,
      pick: () => this.#pickMember(),
      connect: (member) => options.cluster.connect(member),
      credentials: options.watchCredentials,
    });
  }

  start(): void {
    this.#later(this.#thinkMs());
  }

  /** Stops sending requests. Watches continue. */
  stop(): void {
    this.#hasStopped = true;
  }

  /** Whether the client has stopped and has no request in flight. */
  get isQuiet(): boolean {
    return this.#hasStopped && this.#isIdle;
  }

  get watches(): ClientWatches {
    return this.#watches;
  }

  #later(delayMs: number): void {
    this.#options.scheduler.after(delayMs, () => this.#next());
  }

  #thinkMs(): number {
    const { random, meanThinkMs } = this.#options;
    return (meanThinkMs * (1 + random.below(2000))) / 1000;
  }

  #next(): void {
    if (this.#hasStopped) return;
    const { random, workload, prefer } = this.#options;
    if (prefer !== undefined || random.below(25) === 0) this.#connection = null;
    const connection = this.#connected();
    if (connection === null) {
      this.#later(RETRY_MS);
      return;
    }
    const { credentials } = this.#options;
    if (credentials?.needsLogin === true) {
      credentials.login(connection, () => this.#later(this.#thinkMs()));
      return;
    }
    const step = workload.next();
    switch (step.kind) {
      case "watch":
        this.#watches.add(step.request);
        break;
      case "unwatch":
        this.#watches.cancelOldest();
        break;
      case "progress":
        this.#watches.requestProgress();
        break;
      case "call":
        this.#call(step.call, connection);
        return;
    }
    this.#later(this.#thinkMs());
  }

  #connected(): ClientConnection | null {
    const connection = this.#connection;
    if (connection?.life.isServing === true) return connection;
    const member = this.#pickMember();
    if (member === null) return null;
    this.#member = member;
    this.#connection = this.#options.cluster.connect(member);
    return this.#connection;
  }

  #pickMember(): SimulatedMember | null {
    const { cluster, random, mayUse, prefer } = this.#options;
    const members = cluster.serving().filter(mayUse);
    const preferred = prefer?.(members) ?? [];
    if (preferred.length > 0 && random.chance(3, 4)) return random.pick(preferred);
    return members.length === 0 ? null : random.pick(members);
  }

  /**
   * @param isRetry - whether this call retries an attempt whose token was rejected. The client has
   *   logged in again since then.
   */
  #call(
    call: Parameters<HistoryRecorder["callAny"]>[0],
    connection: ClientConnection,
    isRetry = false,
  ): void {
    const { number, scheduler, random, recorder, workload, trace, credentials } = this.#options;
    const member = this.#member!.name;
    const { method } = call;
    const operation = recorder.callAny(call, { client: number, member, nowMs: scheduler.nowMs });
    this.#isIdle = false;
    let cancel: () => void = () => {};
    const outcomeNow = (): Operation["outcome"] => operation.outcome;
    const end = (how: (nowMs: number) => void, triesAgain = false): void => {
      if (outcomeNow() !== "open") return;
      timer.cancel();
      how(scheduler.nowMs);
      const outcome = outcomeNow();
      trace.note(scheduler.nowMs, `client ${number} ${describe(operation)}`);
      if (triesAgain) {
        credentials!.login(connection, () => this.#call(call, connection, true));
        return;
      }
      this.#isIdle = true;
      workload.ended(operation);
      // After a failure, another member may work better.
      if (outcome !== "done" && random.below(2) === 0) this.#connection = null;
      const isRepeated = outcome === "unknown" && repeatable.has(method) && random.below(3) === 0;
      const next = isRepeated && !this.#hasStopped ? this.#connected() : null;
      if (next === null) this.#later(this.#thinkMs());
      else this.#call(call, next);
    };
    const timeoutMs = random.pick(this.#options.timeoutsMs);
    const timer = scheduler.after(timeoutMs, () => {
      end((nowMs) => recorder.unknown(operation, "client timed out", nowMs));
      cancel();
    });
    const responded = (message: Uint8Array): void =>
      end((nowMs) => recorder.doneAny(operation, codecs[method].decode(message), nowMs));
    const metadata = { ...credentials?.metadata, ...redirectMetadata(number) };
    const failed = (error: { status: number; message: string }): void => {
      const triesAgain = credentials?.rejected(error.message) === true && !isRetry;
      end((nowMs) => recorder.failed(operation, error, nowMs), triesAgain);
    };
    const lost = (reason: string): void =>
      end((nowMs) => recorder.unknown(operation, reason, nowMs));
    const bytes = encodeCall(method, call.request);
    if (method === "LeaseKeepAlive") {
      const receiver: StreamReceiver = {
        message: (message) => {
          responded(message);
          stream.halfClose();
        },
        ended: ({ status, message }) => {
          if (status === null || status === 0) lost(message);
          else failed({ status, message });
        },
      };
      const stream = connection.stream(codecs[method].path, receiver, metadata);
      stream.send(bytes);
      cancel = () => stream.cancel();
      return;
    }
    if (method === "Range" && isPlainPage(call.request) && random.below(4) === 0) {
      const receiver = receiveChunks({ responded, failed, lost });
      const stream = connection.stream(RANGE_STREAM_PATH, receiver, metadata, bytes);
      cancel = () => stream.cancel();
      return;
    }
    const departure = DEPARTURES[number % DEPARTURES.length]!;
    const deadlineMs = random.below(2) === 0 && departure !== "never" ? timeoutMs : null;
    cancel = connection.unary(
      codecs[method].path,
      bytes,
      { timeoutMs: deadlineMs, metadata, departure },
      {
        responded,
        failed,
        lost,
      },
    );
  }
}

function describe(operation: Operation): string {
  const { method, member, outcome, response, reason } = operation;
  const revision = response?.header?.revision;
  return `${method} at ${member}: ${outcome}${revision === undefined ? "" : ` @${revision}`}${reason === "" ? "" : ` (${reason})`}`;
}
