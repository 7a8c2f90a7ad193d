/**
 * Records a history during a run. All clients share one recorder, and the order of calls to it
 * defines the total order of events. The caller passes in times, in milliseconds.
 *
 * The harness must invoke `call` before sending a request. It must invoke either `done` or
 * `failed`, never both, after decoding the response and before the client acts on it. Messages are
 * retained, so their bytes must not be views of reused buffers.
 */

import { assert } from "@kvorum/base";
import { type ErrorCode, errorTable, type etcdserverpb } from "@kvorum/proto";
import {
  type Call,
  type CommittedLog,
  emptyHistory,
  type History,
  type MemberHash,
  type Messages,
  type Method,
  type Operation,
  type OperationOf,
  type Watch,
  type WatchSegment,
} from "./history.ts";

const codesByError = new Map<string, ErrorCode>(
  (Object.keys(errorTable) as ErrorCode[]).map((code) => [
    `${errorTable[code].status} ${errorTable[code].text}`,
    code,
  ]),
);

/** Returns the code of an error received over the wire, or null if it is not in the error table. */
export function errorCodeOf(error: { status: number; message: string }): ErrorCode | null {
  return codesByError.get(`${error.status} ${error.message}`) ?? null;
}

export class HistoryRecorder {
  readonly history: History = emptyHistory();
  #sequence = 0;

  /** Records that a request is about to be sent. */
  call<M extends Method>(
    call: { readonly method: M; readonly request: Messages[M]["request"] },
    where: { readonly client: number; readonly member: string; readonly nowMs: number },
  ): OperationOf<M> {
    const operation: OperationOf<M> = {
      id: this.history.operations.length,
      client: where.client,
      member: where.member,
      method: call.method,
      request: call.request,
      calledAt: this.#sequence++,
      calledMs: where.nowMs,
      endedAt: null,
      endedMs: null,
      outcome: "open",
      response: null,
      errorCode: null,
      reason: "",
    };
    this.history.operations.push(operation as unknown as Operation);
    return operation;
  }

  /** Like `call`, for a request whose method is known only at run time. */
  callAny(
    call: Call,
    where: { readonly client: number; readonly member: string; readonly nowMs: number },
  ): Operation {
    return this.call(
      call as { method: "Put"; request: etcdserverpb.PutRequest },
      where,
    ) as Operation;
  }

  /** Records a successful response. */
  done<M extends Method>(
    operation: OperationOf<M>,
    response: Messages[M]["response"],
    nowMs: number,
  ): void {
    this.#end(operation as unknown as Operation, "done", nowMs);
    operation.response = response;
  }

  /** Like `done`, for a response whose method is known only at run time. */
  doneAny(operation: Operation, response: object, nowMs: number): void {
    this.done(operation as OperationOf<"Put">, response as etcdserverpb.PutResponse, nowMs);
  }

  /**
   * Records a failed request. The error table determines whether the outcome is `refused` or
   * `unknown`.
   */
  failed(operation: Operation, error: { status: number; message: string }, nowMs: number): void {
    const code = errorCodeOf(error);
    const isRejected = code !== null && errorTable[code].outcome === "did not happen";
    this.#end(operation, isRejected ? "rejected" : "unknown", nowMs);
    operation.errorCode = code;
    operation.reason = `${error.status} ${error.message}`;
  }

  /**
   * Records an unknown outcome: the connection was lost, the client aborted, or the member was
   * killed.
   */
  unknown(operation: Operation, reason: string, nowMs: number): void {
    this.#end(operation, "unknown", nowMs);
    operation.reason = reason;
  }

  /**
   * Records that the request definitely never left this process, for example because connecting
   * failed.
   */
  notSent(operation: Operation, reason: string, nowMs: number): void {
    this.#end(operation, "rejected", nowMs);
    operation.reason = reason;
  }

  /** Records that the first create request of a watch is about to be sent. */
  watch(
    request: etcdserverpb.WatchCreateRequest,
    where: { readonly client: number; readonly member: string; readonly nowMs: number },
  ): Watch {
    const watch: Watch = { id: this.history.watches.length, client: where.client, segments: [] };
    this.history.watches.push(watch);
    this.resumeWatch(watch, request, where);
    return watch;
  }

  /** Records that a watch resumes with a new create request, possibly on another member. */
  resumeWatch(
    watch: Watch,
    request: etcdserverpb.WatchCreateRequest,
    where: { readonly member: string; readonly nowMs: number },
  ): WatchSegment {
    const last = watch.segments.at(-1);
    assert(last === undefined || last.endReason !== null, "the earlier segment is still open");
    const segment: WatchSegment = {
      member: where.member,
      request,
      calledAt: this.#sequence++,
      calledMs: where.nowMs,
      receipts: [],
      endReason: null,
      endedAt: null,
    };
    watch.segments.push(segment);
    return segment;
  }

  /** Records a response on the watch's current segment: created, events, progress or canceled. */
  watchResponse(watch: Watch, response: etcdserverpb.WatchResponse, nowMs: number): void {
    const segment = watch.segments.at(-1)!;
    assert(segment.endReason === null, "a response after the end of its watch segment");
    segment.receipts.push({ receivedAt: this.#sequence++, receivedMs: nowMs, response });
  }

  /**
   * Closes the current segment because the stream failed, the watch was canceled, or the member was
   * killed.
   */
  watchEnded(watch: Watch, reason: string): void {
    const segment = watch.segments.at(-1)!;
    if (segment.endReason !== null) return;
    segment.endReason = reason === "" ? "ended" : reason;
    segment.endedAt = this.#sequence++;
  }

  /** Records a member's committed log at the end of the run. */
  committed(log: CommittedLog): void {
    this.history.committedLogs.push(log);
  }

  hash(hash: MemberHash): void {
    this.history.hashes.push(hash);
  }

  /** Marks unfinished operations as unknown and returns the history. Open watches stay open. */
  finish(nowMs: number): History {
    for (const operation of this.history.operations) {
      if (operation.outcome === "open") this.unknown(operation, "the run ended", nowMs);
    }
    return this.history;
  }

  #end(operation: Operation, outcome: "done" | "rejected" | "unknown", nowMs: number): void {
    assert(operation.outcome === "open", `operation ${operation.id} ended twice`);
    operation.outcome = outcome;
    operation.endedAt = this.#sequence++;
    operation.endedMs = nowMs;
  }
}
