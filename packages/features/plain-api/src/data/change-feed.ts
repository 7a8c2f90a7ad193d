/**
 * Watches up to MAX_WATCH_PREFIXES key intervals and reports their changes in revision order.
 *
 * Separate watchers could deliver the changes of one revision at different times. The feed
 * therefore uses a single system watcher that covers all intervals, and filters the events itself.
 */

import {
  accessOf,
  type Calls,
  type ChangeOptions,
  changeJson,
  contains,
  type Interval,
  openView,
  Problem,
  toRequest,
} from "@kvorum/feature-kit";
import type * as pb from "@kvorum/proto/etcdserverpb";
import type { LocalStream } from "@kvorum/server/extension";
import { watchMethod } from "@kvorum/transport";
import {
  FEED_COPIES,
  FREED_MESSAGE_BYTES,
  MAX_EVENT_BYTES,
  PERMISSION_CHECK_INTERVAL_MS,
  PROGRESS_RETRY_MS,
} from "../limits.ts";

export interface FeedOptions extends ChangeOptions {
  /**
   * The intervals to watch, sorted and disjoint. The caller must have authorized them with
   * `openView`.
   */
  readonly intervals: readonly Interval[];
  /** Report the changes after this revision. */
  readonly after: number;
  readonly memory: ResponseMemory;
}

/** Accounts for the memory that a response holds before it is written. */
export interface ResponseMemory {
  /** Adds `bytes`, which may be negative. Returns false once the response has been evicted. */
  hold(bytes: number): boolean;
  /** Whether there is memory for a message of `bytes` now. */
  hasCapacity(bytes: number): boolean;
}

/** The changes of one revision. An item without changes only reports progress up to `revision`. */
export interface FeedItem {
  readonly revision: number;
  /** Each change as serialized JSON. */
  readonly changes: readonly string[];
  /** Whether the next item contains more changes of the same revision. */
  readonly more: boolean;
}

export class ChangeFeed {
  readonly #calls: Calls;
  readonly #options: FeedOptions;
  #stream: LocalStream | null = null;
  /**
   * The calls used for permission checks. They use the user's identity instead of the token,
   * because a token may expire during a watch.
   */
  #asUser: Calls;
  /** The auth revision at the last permission check; -1 before the first. */
  #checkedAuthRevision = -1;
  #isFinishing = false;
  #isClosed = false;
  /** The revision that is being assembled. */
  #pending = { revision: 0, changes: [] as string[], bytes: 0 };

  constructor(calls: Calls, options: FeedOptions) {
    this.#calls = calls;
    this.#asUser = calls;
    this.#options = options;
  }

  /**
   * Requests a progress item. No progress item is produced while the watcher is still catching up.
   */
  requestProgress(): void {
    this.#stream?.write(watchMethod.encode({ progressRequest: {} }));
  }

  /** Makes `batches` return once it has reported everything up to the current revision. */
  finish(): void {
    if (this.#isClosed) return;
    this.#isFinishing = true;
    this.requestProgress();
    this.#calls.host.timers.after(PROGRESS_RETRY_MS, () => this.finish());
  }

  /**
   * Yields an empty batch first, and then one batch for each watch response.
   * @throws Problem
   */
  async *batches(): AsyncGenerator<readonly FeedItem[], void, void> {
    try {
      yield* this.#follow();
    } finally {
      this.#isClosed = true;
    }
  }

  async *#follow(): AsyncGenerator<readonly FeedItem[], void, void> {
    const calls = this.#calls;
    const { after, intervals, memory, previous = false } = this.#options;
    const user = (await accessOf(calls))?.user;
    if (user !== undefined) {
      const passwordRevision = calls.host.replica.passwordRevision(user);
      this.#asUser = calls.detached(calls.caller.identity ?? { user, passwordRevision });
    }
    await this.#checkPermission();
    const identity = intervals.length > 1 ? "system" : undefined;
    const stream = calls.open(watchMethod.path, {
      identity,
      hasCapacity: (bytes) => memory.hasCapacity(bytes),
      admit: (bytes) => memory.hold(FEED_COPIES * bytes),
    });
    this.#stream = stream;
    const covering = { start: intervals[0]!.start, end: intervals.at(-1)!.end };
    // A watcher that starts in the future reports no progress, so start one revision early if possible.
    const startRevision =
      after >= Math.max(1, calls.host.replica.compactRevision) ? after : after + 1;
    const createRequest = {
      ...toRequest(covering),
      startRevision,
      prevKv: previous,
      fragment: true,
    };
    stream.write(watchMethod.encode({ createRequest }));
    const stopChecking = this.#checkPeriodically();
    try {
      for await (const message of calls.responses(stream, (bytes) => bytes)) {
        const response = watchMethod.decode(message);
        if (response.compactRevision !== 0) throw new Problem("Compacted");
        if (response.canceled) throw new Problem("Unavailable", response.cancelReason);
        await this.#checkPermission();
        const items = response.created ? [] : await calls.host.runSliced(this.#itemsOf(response));
        yield items;
        if (!memory.hold(-FEED_COPIES * message.length)) throw new Problem("TooManyRequests");
        // The suspended generators keep their references until the next message, which may never come.
        items.length = 0;
        freeIfLarge(message);
        if (this.#isFinishing && response.created) this.requestProgress();
        else if (this.#isFinishing && response.events.length === 0) return;
      }
      throw new Problem("Stopped");
    } finally {
      stopChecking();
    }
  }

  *#itemsOf({ events, fragment, header }: pb.WatchResponse): Generator<void, FeedItem[]> {
    if (events.length === 0) return [{ revision: header!.revision, changes: [], more: false }];
    const items: FeedItem[] = [];
    const flush = (more: boolean): void => {
      const { revision, changes } = this.#pending;
      if (changes.length > 0) items.push({ revision, changes, more });
      this.#pending = { revision, changes: [], bytes: 0 };
    };
    for (const event of events) {
      const { key, modRevision } = event.kv!;
      if (modRevision <= this.#options.after) continue;
      if (!this.#options.intervals.some((interval) => contains(interval, key))) continue;
      if (modRevision !== this.#pending.revision) flush(false);
      else if (this.#pending.bytes >= MAX_EVENT_BYTES) flush(true);
      const change = JSON.stringify(changeJson(event, this.#options));
      this.#pending.revision = modRevision;
      this.#pending.changes.push(change);
      this.#pending.bytes += change.length;
      yield;
    }
    if (!fragment) flush(false);
    return items;
  }

  /** @throws Problem if the permission has been revoked, or the password has changed. */
  async #checkPermission(): Promise<void> {
    const { authRevision, isAuthEnabled } = this.#calls.host.replica;
    if (!isAuthEnabled || authRevision === this.#checkedAuthRevision) return;
    await openView(this.#asUser, this.#options.intervals, { stale: true });
    this.#checkedAuthRevision = authRevision;
  }

  #checkPeriodically(): () => void {
    const { timers } = this.#calls.host;
    const check = (): void => {
      timer = timers.after(PERMISSION_CHECK_INTERVAL_MS, check);
      this.#checkPermission().catch((error: unknown) =>
        this.#calls.cancel(
          error instanceof Problem ? error : new Problem("Unavailable", String(error)),
        ),
      );
    };
    let timer = timers.after(PERMISSION_CHECK_INTERVAL_MS, check);
    return () => timer.cancel();
  }
}

/** Returns why the changes after `after` cannot be delivered, or null. */
export function resumeProblem(calls: Calls, after: number, current: number): Problem | null {
  if (after > current) {
    return new Problem("RevisionAhead", `revision ${after} is ahead of the cluster's, ${current}`);
  }
  if (after + 1 >= calls.host.replica.compactRevision) return null;
  return new Problem("Compacted", `the changes after revision ${after} have been compacted`);
}

/** Detaches the buffer of a local call's message, which is a private copy. */
function freeIfLarge({ buffer, length }: Uint8Array): void {
  if (length < FREED_MESSAGE_BYTES || length !== buffer.byteLength) return;
  structuredClone(buffer, { transfer: [buffer as ArrayBuffer] });
}
