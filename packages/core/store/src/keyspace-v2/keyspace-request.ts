/**
 * v2 API requests as log entries: `etcdserverpb.Request`, the format used by releases up to 3.5.
 * Fields map to commands as in those releases: docs/spec/apply.md 3, and the v2 API, section 5.
 */

import { bytesToLatin1, EMPTY_BYTES, latin1ToBytes, latin1ToPooledBytes } from "@kvorum/base";
import { v2pb } from "@kvorum/proto";
import {
  type ACCOUNTS_ROOT,
  type Condition,
  type Keyspace,
  USER_ROOT,
  type WriteOptions,
} from "./keyspace.ts";
import { KeyspaceError } from "./keyspace-error.ts";
import type { KeyspaceEvent } from "./keyspace-event.ts";
import { type ByteText, cleanPath, isBelow } from "./tree-node.ts";

/** A v2 request to propose. Omitted fields default to empty, false or zero. */
export interface KeyspaceRequest {
  /**
   * The subtree that the request may change: `/1` (user keys, the default) or `/2`. This field is
   * not written to the log entry.
   */
  readonly area?: typeof USER_ROOT | typeof ACCOUNTS_ROOT;
  readonly method: "PUT" | "POST" | "DELETE" | "SYNC";
  readonly path?: ByteText;
  readonly value?: ByteText;
  readonly isDirectory?: boolean;
  readonly previousValue?: ByteText;
  readonly previousIndex?: bigint;
  readonly previousExists?: boolean;
  /** Unix time in nanoseconds, or 0 for no expiration. */
  readonly expiration?: bigint;
  readonly isRecursive?: boolean;
  readonly isRefresh?: boolean;
  /** For SYNC: nodes that expire by this time are removed. */
  readonly time?: bigint;
}

/** The result of executing a request; null for SYNC. */
export type KeyspaceOutcome = KeyspaceEvent | KeyspaceError | null;

/** Returns false if the path escapes the subtree that the request may change. */
export function isInItsArea({ path = "", area = USER_ROOT }: KeyspaceRequest): boolean {
  const clean = cleanPath(path);
  return clean === area || isBelow(clean, area);
}

/** Encodes the entry data. Like Go members, writes every scalar field. */
export function encodeKeyspaceRequest(id: bigint, request: KeyspaceRequest): Uint8Array {
  return v2pb.encodeRequest({
    ID: id,
    Method: latin1ToBytes(request.method),
    Path: latin1ToPooledBytes(request.path ?? ""),
    Val: latin1ToPooledBytes(request.value ?? ""),
    Dir: request.isDirectory ?? false,
    PrevValue: request.previousValue ? latin1ToPooledBytes(request.previousValue) : EMPTY_BYTES,
    PrevIndex: request.previousIndex ?? 0n,
    PrevExist: request.previousExists ?? null,
    Expiration: request.expiration ?? 0n,
    Recursive: request.isRecursive ?? false,
    Time: request.time ?? 0n,
    Refresh: request.isRefresh ?? null,
  });
}

/** Executes a request from the log. Returns null for methods that change nothing. */
export function applyKeyspaceRequest(keyspace: Keyspace, request: v2pb.Request): KeyspaceOutcome {
  try {
    return carryOut(keyspace, request);
  } catch (error) {
    if (error instanceof KeyspaceError) return error;
    throw error;
  }
}

function carryOut(keyspace: Keyspace, request: v2pb.Request): KeyspaceEvent | null {
  const path = textOf(request.Path);
  const isDirectory = request.Dir;
  const isRecursive = request.Recursive;
  const condition: Condition = {
    previousValue: textOf(request.PrevValue),
    previousIndex: request.PrevIndex,
  };
  const isConditional = condition.previousValue !== "" || condition.previousIndex !== 0n;
  const options: WriteOptions = {
    value: textOf(request.Val),
    expiration: request.Expiration === 0n ? null : request.Expiration,
    isRefresh: request.Refresh === true,
  };
  switch (textOf(request.Method)) {
    case "PUT":
      if (request.PrevExist === false) {
        return keyspace.create(path, { ...options, isDirectory, isInOrder: false });
      }
      if (isConditional) return keyspace.compareAndSwap(path, condition, options);
      if (request.PrevExist === true) return keyspace.update(path, options);
      return keyspace.set(path, { ...options, isDirectory });
    case "POST":
      return keyspace.create(path, { ...options, isDirectory, isInOrder: true });
    case "DELETE":
      if (isConditional) return keyspace.compareAndDelete(path, condition);
      return keyspace.delete(path, { isDirectory, isRecursive });
    case "SYNC":
      keyspace.expire(request.Time);
      return null;
    default:
      // QGET is a read that is ordered through the log. Its client is connected to another member,
      // so there is nothing to do here.
      return null;
  }
}

function textOf(bytes: Uint8Array | null): ByteText {
  return bytesToLatin1(bytes ?? EMPTY_BYTES);
}
