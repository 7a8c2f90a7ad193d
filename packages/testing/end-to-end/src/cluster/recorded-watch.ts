/**
 * A watch on one member that survives the member's restarts and records every response in the
 * history. Like a client library, it resumes where it left off whenever its stream closes. If the
 * next revision has been compacted, a new watch is started just above the compact revision.
 *
 * Each watch has a dedicated stream, so stream-wide progress responses apply to that watch.
 */

import { etcdserverpb } from "@kvorum/proto";
import {
  type ClusterMember,
  type HistoryRecorder,
  pause,
  type RawClient,
  type RawStream,
  type Watch,
} from "@kvorum/testkit";

export interface RecordedWatchOptions {
  readonly recorder: HistoryRecorder;
  readonly member: ClusterMember;
  readonly clientNumber: number;
  readonly request: etcdserverpb.WatchCreateRequest;
  /** Called with each response after it has been recorded. */
  readonly onResponse?: (response: etcdserverpb.WatchResponse) => void;
  /** Called when the watch restarts at `fromRevision` after a compaction. */
  readonly onCompacted?: (fromRevision: number) => void;
}

const RETRY_MS = 20;
const PROGRESS_EVERY_MS = 50;

export class RecordedWatch {
  readonly #options: RecordedWatchOptions;
  readonly #loop: Promise<void>;
  #watch: Watch | null = null;
  /** The start revision of the next segment, or 0 to watch from the current revision. */
  #nextRevision: number;
  #stream: RawStream | null = null;
  /**
   * The revision up to which all events are known to have been received. Both events and progress
   * notifications advance it.
   */
  #seenRevision = 0;
  #isRunning = true;
  /**
   * Set once the watch is known to have received every event. From then on, the history treats the
   * watch as open even after the harness stops it.
   */
  #staysOpen = false;
  #onProgress: (() => void) | null = null;

  constructor(options: RecordedWatchOptions) {
    this.#options = options;
    this.#nextRevision = options.request.startRevision;
    this.#loop = this.#run();
  }

  /**
   * Resolves when the watch has received an event at or after `revision`.
   * @throws Error if `limitMs` elapses first.
   */
  async reached(revision: number, limitMs: number): Promise<void> {
    const deadlineMs = performance.now() + limitMs;
    while (this.#nextRevision <= revision) {
      const leftMs = deadlineMs - performance.now();
      if (leftMs <= 0) {
        const { member } = this.#options;
        throw new Error(
          `a watch of ${member.label} has seen up to ${this.#nextRevision - 1} of ${revision}`,
        );
      }
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, Math.min(leftMs, 1000));
        this.#onProgress = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
  }

  /**
   * Requests a progress notification. Does nothing if the stream is down or the member runs Go
   * etcd. Before 3.4.25, etcd can send the notification ahead of undelivered events.
   */
  requestProgress(): void {
    if (!this.#options.member.command.isKvorum) return;
    this.#stream?.send(etcdserverpb.encodeWatchRequest({ progressRequest: {} }));
  }

  /**
   * Requests progress until the member confirms delivery up to `revision`. The checkers then
   * require every event to be in the history.
   * @returns false if completeness cannot be determined: the member runs Go etcd, the stream is
   *   down, or the watch starts after `revision`.
   * @throws Error if `limitMs` elapses first.
   */
  async complete(revision: number, limitMs: number): Promise<boolean> {
    const { member } = this.#options;
    const deadlineMs = performance.now() + limitMs;
    while (this.#seenRevision < revision) {
      if (!member.command.isKvorum || this.#nextRevision > revision + 1) return false;
      if (performance.now() > deadlineMs) {
        if (this.#stream === null) return false;
        throw new Error(
          `a watch of ${member.label} says it has all up to ${this.#seenRevision} of ${revision}`,
        );
      }
      this.requestProgress();
      await pause(PROGRESS_EVERY_MS);
    }
    this.#staysOpen = this.#stream !== null;
    return this.#staysOpen;
  }

  /** Cancels the watch, and resolves when nothing more can be recorded. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    this.#stream?.cancel();
    await this.#loop;
  }

  async #run(): Promise<void> {
    while (this.#isRunning) {
      const client = await this.#connected();
      if (client === null) await pause(RETRY_MS);
      else {
        await this.#segment(client);
        client.close();
        // Back off, so that immediate rejections do not cause a tight loop.
        if (this.#isRunning) await pause(RETRY_MS);
      }
    }
  }

  async #connected(): Promise<RawClient | null> {
    const { member } = this.#options;
    if (member.pid === null) return null;
    try {
      return await member.connect();
    } catch {
      return null; // The member is down or starting; the loop retries.
    }
  }

  /** Runs one stream, from its create request until it closes. */
  #segment(client: RawClient): Promise<void> {
    const { recorder, member, clientNumber } = this.#options;
    return new Promise((resolve) => {
      const request = { ...this.#options.request, startRevision: this.#nextRevision };
      const where = { member: member.name, nowMs: performance.now() };
      let watch = this.#watch;
      if (watch === null) {
        watch = recorder.watch(request, { ...where, client: clientNumber });
        this.#watch = watch;
      } else recorder.resumeWatch(watch, request, where);
      const recorded = watch;
      const stream = client.stream("/etcdserverpb.Watch/Watch", {
        onMessage: (message) => {
          const response = etcdserverpb.decodeWatchResponse(message);
          if ((this.#staysOpen && !this.#isRunning) || this.#watch !== recorded) return;
          if (!response.created && !response.canceled && this.#mayLackDeletions(recorded)) {
            this.#goOnBehind(request.startRevision);
            stream.cancel();
            return;
          }
          recorder.watchResponse(recorded, response, performance.now());
          this.#take(response);
          if (response.canceled) stream.cancel();
        },
        onEnd: (status, message) => {
          this.#stream = null;
          if (!this.#staysOpen) recorder.watchEnded(recorded, `${status} ${message}`);
          resolve();
        },
      });
      this.#stream = stream;
      stream.send(etcdserverpb.encodeWatchRequest({ createRequest: request }));
      if (!this.#isRunning) stream.cancel();
    });
  }

  /**
   * Whether the current segment may be missing delete events. The Go etcd used in tests (3.4.23)
   * removes tombstones at the compact revision, but still serves a watch that starts at that
   * revision without reporting an error. This method is called before the first events of a segment
   * are recorded.
   */
  #mayLackDeletions({ segments }: Watch): boolean {
    const { request, receipts } = segments.at(-1)!;
    const { member, recorder } = this.#options;
    if (member.command.isKvorum || receipts.some(({ response }) => !response.created)) return false;
    return recorder.history.operations.some(
      (operation) =>
        operation.method === "Compact" && operation.request.revision === request.startRevision,
    );
  }

  /** Starts a new watch above `compactRevision`, because the requested revision was compacted. */
  #goOnBehind(compactRevision: number): void {
    this.#watch = null;
    // A tombstone at the compact revision may have been removed, so start after it.
    this.#nextRevision = compactRevision + 1;
    this.#options.onCompacted?.(this.#nextRevision);
  }

  #take(response: etcdserverpb.WatchResponse): void {
    if (response.canceled) {
      if (response.compactRevision > 0) this.#goOnBehind(response.compactRevision);
      return;
    }
    this.#options.onResponse?.(response);
    if (response.created && this.#nextRevision === 0) {
      this.#nextRevision = (response.header?.revision ?? 0) + 1;
    }
    const last = response.events.at(-1)?.kv?.modRevision ?? 0;
    const isMark = response.events.length === 0 && !response.created;
    const seen = isMark ? (response.header?.revision ?? 0) : last;
    if (seen > this.#seenRevision) this.#seenRevision = seen;
    // Do not advance past a revision until its last fragment arrives.
    if (last > 0 && !response.fragment) this.#nextRevision = last + 1;
    const callback = this.#onProgress;
    this.#onProgress = null;
    callback?.();
  }
}
