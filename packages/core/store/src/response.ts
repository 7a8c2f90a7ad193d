/** Result types of the store: the response to a request and the outcome of a log entry. */

import type { RequestError, raftpb } from "@kvorum/proto";
import type { KeyspaceOutcome } from "./keyspace-v2/keyspace-request.ts";
import type { DeferredResponse } from "./kv/write-reads.ts";

/**
 * The response to one request.
 *
 * `body` is the encoded response message without its header (field 1), which the server prepends.
 * The response is immutable and may be retained.
 */
export interface StoreResponse {
  /** header.revision, or 0 if the header has none. */
  readonly revision: number;
  readonly body: Uint8Array;
  /**
   * Set if a write has deferred reads. `body` then lacks their results, and must not be sent to a
   * client. `Store.pinRead` produces the complete response.
   */
  readonly deferred?: DeferredResponse;
}

/** The result of applying one log entry. */
export interface ApplyOutcome {
  /** The entry's request type (RequestField, AuthField), or 0 if it was not parsed. */
  readonly requestField: number;
  /**
   * The request id that a local caller may be waiting for. It is 0n for an empty entry, and the id
   * of the ConfChange for a ConfChange entry.
   */
  readonly requestId: bigint;
  /** Null for replays, empty entries, conf changes and failures. */
  readonly response: StoreResponse | null;
  /** Set if the request failed. A failed request leaves the state unchanged. */
  readonly error: RequestError | null;
  /**
   * For ConfChange entries, the change to pass to raft. A rejected change (`error` is set) has node
   * id 0, so that raft accepts conf changes again without changing the configuration.
   */
  readonly confChange: raftpb.ConfChange | null;
  /**
   * Whether the write succeeded but exceeded the quota. If so, the member must propose the NOSPACE
   * alarm for itself.
   */
  readonly raiseNoSpace: boolean;
  /**
   * The compaction that the entry requested. It is set even if the requested revision is already
   * compacted or is in the future.
   */
  readonly compaction: CompactionRequested | null;
  /** The result of a v2 API request; null for other requests. */
  readonly keyspace: KeyspaceOutcome;
  /** The reason why a committed entry was skipped as invalid. No member writes such entries. */
  readonly fault: string | null;
  /**
   * Whether the entry was skipped because the backend already contains it (index <= consistent
   * index).
   */
  readonly isReplay: boolean;
}

export interface CompactionRequested {
  readonly revision: number;
  /**
   * Whether to delay the response until the compaction has deleted its records and the deletion is
   * committed.
   */
  readonly isPhysical: boolean;
}
