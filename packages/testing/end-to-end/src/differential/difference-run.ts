/**
 * Sends the same steps to two servers and compares every reply. Both start empty and must then
 * match in every revision, field, status code and error message. The only exceptions are the
 * intended differences, which apply when the first server is the reference and the second is
 * Kvorum.
 */

import { etcdserverpb, type mvccpb } from "@kvorum/proto";
import {
  etcdMethod,
  HANG_LIMIT_MS,
  plainText,
  RawClient,
  type RawReply,
  type RawStream,
} from "@kvorum/testkit";
import {
  ANY_HEADER,
  ANY_TEXT,
  expectedFromKvorum,
  watchDifferences,
} from "./intended-differences.ts";
import { decodeReply, type Identity, messageText, type Reply, replyText } from "./reply.ts";
import { describeStep, type Step } from "./step.ts";
import type { StepEnvironment } from "./step-generator.ts";
import { WatchLog } from "./watch-log.ts";
import { EventHistory, WatcherModel } from "./watch-model.ts";

export interface ComparedServer {
  readonly label: string;
  readonly port: number;
  readonly isKvorum: boolean;
  readonly isOldEtcd: boolean;
}

/** Thrown when two replies that must be equal differ. */
export class DifferenceError extends Error {
  override readonly name = "DifferenceError";
  readonly step: Step | null;

  constructor(what: string, step: Step | null, replies: readonly string[]) {
    const sent = step === null ? "" : `\n  sent: ${describeStep(step)}`;
    super(`${what}${sent}\n  ${replies.join("\n  ")}`);
    this.step = step;
  }
}

export interface RunStatistics {
  steps: number;
  errorReplies: number;
  watchers: number;
  events: number;
  compactions: number;
  /** How often each intended difference was seen. */
  readonly intended: Map<string, number>;
}

const SETTLE_POLL_MS = 2;
/**
 * Time allowed for a watcher with a past start revision to catch up. The server syncs such watchers
 * every 100 ms. A fixed delay is needed because the client cannot tell when a watcher with no
 * matching events has caught up. Compacting any earlier would cancel the watcher.
 */
const CATCH_UP_MS = 400;
const ALL_KEYS = Uint8Array.of(0);

interface LiveStream {
  readonly logs: readonly [WatchLog, WatchLog];
  readonly watchers: Map<bigint, WatcherModel>;
  /** Number of control responses expected from each server so far. */
  controlsDue: number;
}

/** One of the two servers. */
class Side {
  readonly server: ComparedServer;
  readonly client: RawClient;
  readonly identity: Identity;
  readonly allEvents: WatchLog;
  readonly keepAlive: RawStream;
  readonly keepAliveReplies: Uint8Array[] = [];
  keepAliveEnd: string | null = null;

  private constructor(server: ComparedServer, client: RawClient, identity: Identity) {
    this.server = server;
    this.client = client;
    this.identity = identity;
    this.allEvents = new WatchLog(client);
    this.allEvents.send(
      etcdserverpb.encodeWatchRequest({
        createRequest: { key: ALL_KEYS, rangeEnd: ALL_KEYS, prevKv: true },
      }),
    );
    this.keepAlive = client.stream("/etcdserverpb.Lease/LeaseKeepAlive", {
      onMessage: (message) => this.keepAliveReplies.push(message),
      onEnd: (status, message) => {
        this.keepAliveEnd = `the keep-alive stream ended with ${status} ${message}`;
      },
    });
  }

  static async connect(server: ComparedServer): Promise<Side> {
    const client = await RawClient.connect({ port: server.port });
    const status = await client.invoke<etcdserverpb.StatusResponse>("Maintenance/Status", {});
    const { clusterId, memberId } = status.header!;
    if (clusterId === 0n || memberId === 0n) throw new Error(`${server.label}: header without ids`);
    return new Side(server, client, { clusterId, memberId });
  }
}

export class DifferenceRun implements StepEnvironment {
  readonly #sides: readonly [Side, Side];
  readonly #appliesIntended: boolean;
  readonly #histories: readonly [EventHistory, EventHistory] = [
    new EventHistory(),
    new EventHistory(),
  ];
  readonly #streams = new Map<number, LiveStream>();
  readonly statistics: RunStatistics = {
    steps: 0,
    errorReplies: 0,
    watchers: 0,
    events: 0,
    compactions: 0,
    intended: new Map(),
  };
  revision = 1;
  compactRevision = -1;
  #leases: bigint[] = [];
  /** Number of history events compared so far. */
  #comparedEvents = 0;
  /** The time by which the latest watcher with a past start revision must have caught up. */
  #caughtUpAtMs = 0;

  readonly #onDifference: ((error: DifferenceError) => void) | null;

  private constructor(
    sides: readonly [Side, Side],
    onDifference: ((error: DifferenceError) => void) | null,
  ) {
    this.#sides = sides;
    this.#onDifference = onDifference;
    this.#appliesIntended = !sides[0].server.isKvorum && sides[1].server.isKvorum;
  }

  /**
   * Starts a comparison of two fresh servers.
   * @param onDifference - called for each mismatched reply, after which the run continues unless
   *   the stores diverge. If null, the first mismatch fails the run.
   */
  static async start(
    a: ComparedServer,
    b: ComparedServer,
    onDifference: ((error: DifferenceError) => void) | null = null,
  ): Promise<DifferenceRun> {
    const sides: [Side, Side] = [await Side.connect(a), await Side.connect(b)];
    const run = new DifferenceRun(sides, onDifference);
    await run.#until(
      () => run.#sides.every((side) => side.allEvents.controls.length === 1),
      () => "no answer to the first watch",
    );
    return run;
  }

  get leases(): readonly bigint[] {
    return this.#leases;
  }

  watchIds(stream: number): readonly bigint[] {
    return [...(this.#streams.get(stream)?.watchers.keys() ?? [])];
  }

  canRequestProgress(stream: number): boolean {
    const watchers = [...(this.#streams.get(stream)?.watchers.values() ?? [])];
    return (
      watchers.length > 0 &&
      watchers.every((one) => !one.isCompacted && one.startRevision <= this.revision + 1)
    );
  }

  /** @throws DifferenceError if the servers diverge. */
  async perform(step: Step): Promise<void> {
    this.statistics.steps++;
    switch (step.kind) {
      case "call":
      case "malformed":
        await this.#call(step, etcdMethod(step.name).path, step.request);
        break;
      case "unknown-path":
        await this.#call(step, step.path, new Uint8Array(3));
        break;
      case "keep-alive":
        await this.#keepAlive(step);
        break;
      case "watch":
        await this.#watch(step);
        break;
    }
  }

  /** Waits for all expected events and compares them. Call this at the end of a run. */
  async settle(): Promise<void> {
    await this.#until(
      () => this.#sides.every((side, i) => this.#takeHistory(side, this.#histories[i]!)),
      () =>
        `events up to revision ${this.revision} are due, got ` +
        this.#histories.map((history) => history.lastRevision).join(" and "),
    );
    this.#compareHistories();
    for (const [number, stream] of this.#streams) await this.#settleStream(number, stream);
  }

  close(): void {
    for (const side of this.#sides) side.client.close();
  }

  // --- calls ---

  async #call(step: Step, path: string, request: Uint8Array): Promise<void> {
    // Wait until all events that the compaction may remove have been delivered.
    if (step.kind === "call" && step.name === "KV/Compact") {
      await this.settle();
      await delay(this.#caughtUpAtMs - performance.now());
    }
    if (step.kind === "call" && step.name === "Maintenance/HashKV") await this.#awaitCompaction();
    const raw = await Promise.all(this.#sides.map((side) => side.client.call(path, request)));
    const a = decodeReply(step, raw[0]!);
    const b = decodeReply(step, raw[1]!);
    this.#compareReplies(step, a, b, raw);
    if (a.status !== 0) this.statistics.errorReplies++;
    if (step.kind === "call") this.#learn(step, a);
  }

  /**
   * If no key exists, Go etcd's hash includes the records that a compaction has yet to remove. A
   * repeated physical compaction fails, but only after the pending one has finished.
   */
  async #awaitCompaction(): Promise<void> {
    if (this.compactRevision <= 0) return;
    const { path } = etcdMethod("KV/Compact");
    const request = { revision: this.compactRevision, physical: true };
    for (const { server, client } of this.#sides)
      if (!server.isKvorum) await client.call(path, etcdserverpb.encodeCompactionRequest(request));
  }

  #compareReplies(step: Step, a: Reply, b: Reply, raw: readonly RawReply[]): void {
    let wanted = a;
    if (this.#appliesIntended) {
      const expected = expectedFromKvorum(step, a, {
        release: this.#sides[0].server.isOldEtcd ? "3.4" : "3.7",
        revision: this.revision,
        compactRevision: this.compactRevision,
        got: b,
      });
      wanted = expected.reply;
      for (const id of expected.applied) {
        this.statistics.intended.set(id, (this.statistics.intended.get(id) ?? 0) + 1);
      }
    }
    const got = this.#fillPlaceholders(wanted, b);
    const textA = replyText(wanted, this.#sides[0].identity);
    const textB = replyText(got, this.#sides[1].identity);
    if (textA === textB) return;
    const error = new DifferenceError("different replies", step, [
      `${this.#sides[0].server.label}: ${raw[0]!.status} ${raw[0]!.message} ${plainText(wanted.response)}`,
      `${this.#sides[1].server.label}: ${raw[1]!.status} ${raw[1]!.message} ${plainText(b.response)}`,
    ]);
    if (this.#onDifference === null) throw error;
    this.#onDifference(error);
  }

  /**
   * Validates each field of `got` for which `wanted` has a placeholder. If the field is valid,
   * replaces it with that placeholder.
   */
  #fillPlaceholders(wanted: Reply, got: Reply): Reply {
    const message = wanted.message === ANY_TEXT && got.message !== "" ? ANY_TEXT : got.message;
    const open = wanted.response as { header?: unknown } | null;
    if (open === null || open.header !== ANY_HEADER) return { ...got, message };
    const header = (got.response as { header?: etcdserverpb.ResponseHeader | null } | null)?.header;
    const { clusterId, memberId } = this.#sides[1].identity;
    const isCurrent =
      header?.clusterId === clusterId &&
      header.memberId === memberId &&
      header.revision === this.revision &&
      header.raftTerm > 0;
    if (!isCurrent) return { ...got, message };
    return { ...got, message, response: { ...got.response, header: ANY_HEADER } };
  }

  /** Tracks the server state that the generator needs. */
  #learn(step: Step & { kind: "call" }, reply: Reply): void {
    if (reply.response === null) return;
    const header = (reply.response as { header?: etcdserverpb.ResponseHeader | null }).header;
    if (header) this.revision = Math.max(this.revision, header.revision);
    if (step.name === "KV/Compact") {
      this.compactRevision = etcdserverpb.decodeCompactionRequest(step.request).revision;
      this.statistics.compactions++;
    } else if (step.name === "Lease/LeaseGrant") {
      this.#leases.push(etcdserverpb.decodeLeaseGrantRequest(step.request).ID);
    } else if (step.name === "Lease/LeaseRevoke") {
      const { ID } = etcdserverpb.decodeLeaseRevokeRequest(step.request);
      this.#leases = this.#leases.filter((lease) => lease !== ID);
    }
  }

  async #keepAlive(step: Step & { kind: "keep-alive" }): Promise<void> {
    for (const side of this.#sides) side.keepAlive.send(step.request);
    await this.#until(
      () => this.#sides.every((side) => side.keepAliveReplies.length > 0),
      () => `no keep-alive reply: ${this.#sides.map((side) => side.keepAliveEnd).join(", ")}`,
    );
    const texts = this.#sides.map((side) => {
      const reply = etcdserverpb.decodeLeaseKeepAliveResponse(side.keepAliveReplies.shift()!);
      return messageText(reply, side.identity);
    });
    if (texts[0] !== texts[1]) throw new DifferenceError("different keep-alives", step, texts);
  }

  // --- watches ---

  async #watch(step: Step & { kind: "watch" }): Promise<void> {
    await this.settle();
    const stream = this.#stream(step.stream);
    const request = etcdserverpb.decodeWatchRequest(step.request);
    const seen = stream.controlsDue;
    if (request.progressRequest !== null) {
      // Only etcd 3.4.23 responds while a watcher is catching up or has a future start revision.
      if ([...stream.watchers.values()].some((one) => one.request.startRevision > this.revision))
        return;
      await delay(this.#caughtUpAtMs - performance.now());
    }
    for (const log of stream.logs) log.send(step.request);
    if (request.createRequest !== null) {
      await this.#controls(step, stream, seen + 1);
      await this.#created(step, stream, request.createRequest);
    } else if (request.cancelRequest !== null) {
      const { watchId } = request.cancelRequest;
      if (!stream.watchers.has(watchId)) return; // No response is expected; a stray one is detected later.
      await this.#controls(step, stream, seen + 1);
      this.#compareControl(step, stream, seen);
      stream.watchers.delete(watchId);
      for (const log of stream.logs) log.forget(watchId);
    } else if (request.progressRequest !== null) {
      await this.#controls(step, stream, seen + 1);
      this.#compareControl(step, stream, seen);
    }
  }

  async #created(
    step: Step & { kind: "watch" },
    stream: LiveStream,
    request: etcdserverpb.WatchCreateRequest,
  ): Promise<void> {
    const at = stream.controlsDue - 1;
    const [a, b] = stream.logs.map((log) => log.controls[at]!) as [
      etcdserverpb.WatchResponse,
      etcdserverpb.WatchResponse,
    ];
    if (request.startRevision < 0 && this.#appliesIntended && this.#sides[0].server.isOldEtcd) {
      // If etcd 3.4 also rejects the request, but for a different reason, Kvorum may report either
      // reason.
      if (a.canceled && a.cancelReason === b.cancelReason) return;
      this.#negativeStart(step, b);
      if (a.canceled) return;
    }
    if (request.startRevision < 0 && !a.canceled) {
      if (!this.#appliesIntended) this.#compareControl(step, stream, at);
      // etcd 3.4 assigns an ID to a watcher with a negative start revision and sends it past
      // events, which is undocumented. Reopen the stream, so that later watch IDs match on both
      // servers.
      for (const log of stream.logs) log.cancel();
      this.#streams.delete(step.stream);
      return;
    }
    this.#compareControl(step, stream, at);
    if (a.canceled) return;
    this.statistics.watchers++;
    const startRevision = request.startRevision === 0 ? this.revision + 1 : request.startRevision;
    const watcher = new WatcherModel({
      watchId: a.watchId,
      request,
      startRevision,
      compactRevision: this.compactRevision,
    });
    stream.watchers.set(a.watchId, watcher);
    if (request.startRevision !== 0 && startRevision < this.compactRevision) {
      watcher.isCompacted = true;
      await this.#controls(step, stream, at + 2);
      this.#compareControl(step, stream, at + 1);
    } else {
      if (startRevision <= this.revision) this.#caughtUpAtMs = performance.now() + CATCH_UP_MS;
      await this.settle();
    }
  }

  /**
   * Checks that Kvorum rejects a negative start revision, which etcd 3.4 accepts and 3.7 rejects.
   */
  #negativeStart(step: Step & { kind: "watch" }, b: etcdserverpb.WatchResponse): void {
    const isRejected =
      b.created &&
      b.canceled &&
      b.watchId === -1n &&
      b.compactRevision === 0 &&
      b.cancelReason === watchDifferences.negativeStartRevision;
    if (!isRejected) {
      throw new DifferenceError("negative start revision must be refused", step, [plainText(b)]);
    }
    const id = "negative watch start revision";
    this.statistics.intended.set(id, (this.statistics.intended.get(id) ?? 0) + 1);
  }

  #stream(number: number): LiveStream {
    let stream = this.#streams.get(number);
    if (stream === undefined) {
      const [a, b] = this.#sides;
      stream = {
        logs: [new WatchLog(a.client), new WatchLog(b.client)],
        watchers: new Map(),
        controlsDue: 0,
      };
      this.#streams.set(number, stream);
    }
    return stream;
  }

  /** Waits until both logs hold `count` control responses. */
  async #controls(step: Step, stream: LiveStream, count: number): Promise<void> {
    const isThere = (): boolean =>
      stream.logs.every((log) => log.controls.length >= count || log.violation !== null);
    await this.#until(isThere, () => {
      const counts = stream.logs.map((log) => log.controls.length).join(" and ");
      return `${count} control responses are due, got ${counts}; sent ${describeStep(step)}`;
    });
    this.#checkViolations(step, stream);
    stream.controlsDue = count;
  }

  #compareControl(step: Step, stream: LiveStream, at: number): void {
    const texts = stream.logs.map((log, i) =>
      messageText(log.controls[at], this.#sides[i]!.identity),
    );
    if (texts[0] !== texts[1]) {
      throw new DifferenceError("different watch responses", step, texts);
    }
  }

  async #settleStream(number: number, stream: LiveStream): Promise<void> {
    const history = this.#histories[0];
    if (stream.logs.some((log) => log.controls.length > stream.controlsDue)) {
      const extra = stream.logs.map((log) => plainText(log.controls.slice(stream.controlsDue)));
      throw new DifferenceError(
        `stream ${number}: control responses that are not due`,
        null,
        extra,
      );
    }
    for (const watcher of stream.watchers.values()) {
      const due = watcher.isCompacted ? [] : watcher.due(history);
      const dueOf = this.#sides.map((side) =>
        !side.server.isOldEtcd || due.length === 0 ? due : watcher.dueWithoutTombstones(history),
      );
      const { watchId } = watcher;
      const counts = (): string =>
        stream.logs
          .map((log, i) => `${log.events(watchId).length} of ${dueOf[i]!.length}`)
          .join(" and ");
      await this.#until(
        () =>
          stream.logs.every(
            (log, i) => log.events(watchId).length >= dueOf[i]!.length || log.violation !== null,
          ),
        () => `stream ${number} watch ${watchId} ${plainText(watcher.request)}: events ${counts()}`,
      );
      this.#checkViolations(null, stream);
      for (const [i, log] of stream.logs.entries()) {
        this.#compareEvents(`stream ${number} watch ${watchId}`, {
          got: log.events(watchId),
          due: dueOf[i]!,
          comparedCount: watcher.comparedCounts[i]!,
          identity: this.#sides[i]!.identity,
          label: this.#sides[i]!.server.label,
          withPrevious: watcher.request.prevKv,
          // The previous value may have been compacted, but must be correct if present.
          previousMayBeMissing: watcher.startRevision,
        });
        watcher.comparedCounts[i] = dueOf[i]!.length;
      }
    }
  }

  #compareEvents(
    what: string,
    options: {
      got: readonly mvccpb.Event[];
      due: readonly mvccpb.Event[];
      /** Number of leading events that have already been compared. */
      comparedCount: number;
      identity: Identity;
      label: string;
      withPrevious: boolean;
      previousMayBeMissing: number;
    },
  ): void {
    const { got, due, identity, label } = options;
    if (got.length !== due.length) {
      throw new DifferenceError(`${what}: ${got.length} events, due ${due.length}`, null, [label]);
    }
    for (let i = options.comparedCount; i < got.length; i++) {
      const event = got[i]!;
      const wanted = due[i]!;
      const previous = !options.withPrevious
        ? null
        : event.prevKv === null && wanted.kv!.modRevision <= options.previousMayBeMissing
          ? null
          : wanted.prevKv;
      const texts = [
        messageText({ ...wanted, prevKv: previous }, identity),
        messageText(event, identity),
      ];
      if (texts[0] !== texts[1]) {
        throw new DifferenceError(`${what}: event ${i} of ${label}`, null, [
          `due: ${texts[0]}`,
          `got: ${texts[1]}`,
        ]);
      }
    }
  }

  #checkViolations(step: Step | null, stream: LiveStream): void {
    for (const [i, log] of stream.logs.entries()) {
      if (log.violation !== null) {
        throw new DifferenceError(`${this.#sides[i]!.server.label}: ${log.violation}`, step, []);
      }
    }
  }

  /**
   * Moves the events received by the all-keys watcher into `history`.
   * @returns whether the history has reached the current revision.
   */
  #takeHistory(side: Side, history: EventHistory): boolean {
    const events = side.allEvents.events(0n);
    history.events.push(...events.splice(0));
    if (side.allEvents.violation !== null) {
      throw new DifferenceError(`${side.server.label}: ${side.allEvents.violation}`, null, []);
    }
    return history.lastRevision >= this.revision;
  }

  #compareHistories(): void {
    const [a, b] = this.#histories;
    if (a.events.length !== b.events.length) {
      throw new DifferenceError(
        `histories of ${a.events.length} and ${b.events.length} events`,
        null,
        [],
      );
    }
    for (; this.#comparedEvents < a.events.length; this.#comparedEvents++) {
      const i = this.#comparedEvents;
      const texts = [a, b].map((history, s) =>
        messageText(history.events[i], this.#sides[s]!.identity),
      );
      if (texts[0] !== texts[1]) throw new DifferenceError(`event ${i} differs`, null, texts);
      this.statistics.events++;
    }
  }

  async #until(condition: () => boolean, failure: () => string): Promise<void> {
    const deadlineMs = performance.now() + HANG_LIMIT_MS;
    while (!condition()) {
      if (performance.now() > deadlineMs) throw new DifferenceError(failure(), null, []);
      await delay(SETTLE_POLL_MS);
    }
  }
}

function delay(ms: number): Promise<void> {
  if (ms <= 0) return Promise.resolve();
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
}
