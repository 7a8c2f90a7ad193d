/**
 * Records one member's committed revisions through a continuous watch on all keys. The checkers use
 * this log to determine the outcome of requests that got no response. If revisions were compacted
 * while the member was down, the log has a gap and continues in a new `Piece`.
 */

import { etcdserverpb, type mvccpb } from "@kvorum/proto";
import type { ClusterMember, CommittedRevision, HistoryRecorder } from "@kvorum/testkit";
import { RecordedWatch } from "./recorded-watch.ts";

interface Piece {
  readonly from: number;
  to: number;
  readonly revisions: CommittedRevision[];
}

const ALL_KEYS = Uint8Array.of(0);
/** An empty store is at revision 1, which has no events. */
const FIRST_REVISION = 2;

export class MemberLog {
  readonly #recorder: HistoryRecorder;
  readonly #member: ClusterMember;
  readonly #watch: RecordedWatch;
  readonly #pieces: Piece[] = [newPiece(FIRST_REVISION)];

  constructor(options: {
    readonly recorder: HistoryRecorder;
    readonly member: ClusterMember;
    readonly clientNumber: number;
    readonly prevKv: boolean;
  }) {
    this.#recorder = options.recorder;
    this.#member = options.member;
    this.#watch = new RecordedWatch({
      ...options,
      request: {
        ...etcdserverpb.createWatchCreateRequest(),
        key: ALL_KEYS,
        rangeEnd: ALL_KEYS,
        startRevision: FIRST_REVISION,
        prevKv: options.prevKv,
      },
      onResponse: (response) => this.#take(response),
      onCompacted: (fromRevision) => this.#pieces.push(newPiece(fromRevision)),
    });
  }

  /**
   * Resolves when the log contains `revision`.
   * @throws Error if `limitMs` elapses first.
   */
  reached(revision: number, limitMs: number): Promise<void> {
    return revision < FIRST_REVISION ? Promise.resolve() : this.#watch.reached(revision, limitMs);
  }

  /** Cancels the watch and writes the recorded revisions to the history. */
  async stop(): Promise<void> {
    await this.#watch.stop();
    for (const { from, to, revisions } of this.#pieces) {
      if (to < from) continue;
      this.#recorder.committed({
        member: this.#member.name,
        fromRevision: from,
        toRevision: to,
        revisions,
      });
    }
  }

  #take(response: etcdserverpb.WatchResponse): void {
    const chunk = this.#pieces.at(-1)!;
    let current: mvccpb.Event[] | null = null;
    for (const event of response.events) {
      const revision = event.kv?.modRevision ?? 0;
      // Skip duplicate and out-of-order events. The watch checker sees the same response and
      // reports them.
      if (revision < chunk.to || (revision === chunk.to && current === null)) continue;
      if (current === null || revision !== chunk.to) {
        current = [];
        chunk.revisions.push({ revision, events: current });
        chunk.to = revision;
      }
      current.push(event);
    }
  }
}

function newPiece(from: number): Piece {
  return { from, to: from - 1, revisions: [] };
}
