/**
 * An audited request. It has no field that could hold a value, a password or a token, so these can
 * never be written to the log.
 */

import type { Principal } from "@kvorum/server/extension";
import type { ByteText } from "@kvorum/store";

export const VERBS = ["read", "write", "watch", "lease", "auth", "admin"] as const;
export type Verb = (typeof VERBS)[number];

/** The key or key range that a request or an operation accesses. Keys are byte strings. */
export interface KeyAccess {
  key: ByteText | null;
  /** As in the v3 API: empty for one key, and "\0" for all keys starting at `key`. */
  rangeEnd: ByteText;
  lease: bigint;
  /** The HMAC of the value, in hexadecimal, or empty. */
  digest: string;
  /**
   * The number of keys that were deleted or found, or the number of renewals on a stream. -1 if not
   * applicable.
   */
  count: number;
}

export interface Transaction {
  readonly compared: readonly KeyAccess[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
  /** Null if the transaction failed or its result is unknown. */
  succeeded: boolean | null;
}

export interface Operation extends KeyAccess {
  readonly op: "put" | "delete" | "range" | "txn";
  readonly txn: Transaction | null;
}

export class AuditEvent implements KeyAccess {
  readonly api: string;
  readonly method: string;
  verb: Verb;
  /** True for reads, keep-alives and probes, which the default policy omits. */
  isRoutine: boolean;
  /** Null until the caller has been identified. */
  principal: Principal | null = null;
  /** The user name from the request's credentials, if they were rejected. */
  claimedUser = "";
  remote = "";
  agent = "";

  key: ByteText | null = null;
  rangeEnd: ByteText = "";
  lease = 0n;
  digest = "";
  count = -1;
  txn: Transaction | null = null;
  /** The user, role or member that the request changes. */
  target = "";
  /** Further arguments, such as a TTL or a granted role. */
  params: { readonly [name: string]: string | number | boolean } | null = null;

  status = 0;
  httpStatus = 0;
  /** One of the server's fixed error messages, or empty. */
  error = "";
  /** Authentication or authorization failed. */
  isDenied = false;
  /** Set if a failed request took effect ("applied") or may have taken effect ("unknown"). */
  outcome: "" | "applied" | "unknown" = "";
  revision = 0;
  index = 0;
  bytes = 0;
  durationMs = -1;

  constructor(api: string, method: string, verb: Verb, isRoutine = verb === "read") {
    this.api = api;
    this.method = method;
    this.verb = verb;
    this.isRoutine = isRoutine;
  }
}

/** Calls `visit` for each key or range of an event, with the verb that applies to it. */
export function forEachAccess(event: AuditEvent, visit: (access: KeyAccess, verb: Verb) => void) {
  const { txn } = event;
  const isEmpty =
    txn === null || txn.compared.length + txn.success.length + txn.failure.length === 0;
  if (isEmpty) visit(event, event.verb);
  else visitTransaction(txn, visit);
}

function visitTransaction(txn: Transaction, visit: (access: KeyAccess, verb: Verb) => void): void {
  for (const access of txn.compared) visit(access, "read");
  for (const branch of [txn.success, txn.failure]) {
    for (const operation of branch) {
      if (operation.txn !== null) visitTransaction(operation.txn, visit);
      else visit(operation, operation.op === "range" ? "read" : "write");
    }
  }
}
