/**
 * Parses a request to `/v2/keys`. All parameters are validated in a fixed order, including those
 * that the method does not use, and the first invalid one is reported. See docs/spec/v2-api.md 2.
 */

import { type ByteText, cleanPath, type KeyspaceRequest, USER_ROOT } from "@kvorum/store";
import type { Form } from "./form.ts";
import { KeyRequestError } from "./key-errors.ts";
import { MAX_KEY_PARTS } from "./limits.ts";

export interface KeyRequest {
  /** The full path in the v2 store, including the root of the user keys. */
  readonly path: ByteText;
  readonly isRecursive: boolean;
  readonly isSorted: boolean;
  readonly isQuorum: boolean;
  readonly isWatch: boolean;
  readonly isStream: boolean;
  /** The index at which the watch starts. If 0, the watch receives only future events. */
  readonly waitIndex: number;
  /** Whether the response to a write contains only the action. */
  readonly isBrief: boolean;
  /** The log entry for a write; null for reads. */
  readonly change: KeyspaceRequest | null;
}

const NANOS_PER_SECOND = 1_000_000_000n;
/** The latest expiration that an entry can store, in the year 2262. */
const LATEST_EXPIRATION = 2n ** 63n - 1n;

/**
 * @param options.key - the path below `/v2/keys`, unescaped.
 * @param options.form - the parameters from the query and any form body.
 * @param options.now - the wall clock in Unix nanoseconds, from which TTLs are measured.
 * @throws KeyRequestError.
 */
export function readKeyRequest(options: {
  readonly method: string;
  readonly key: ByteText;
  readonly form: Form;
  readonly now: bigint;
}): KeyRequest {
  const { method, form } = options;
  const previousIndex = indexOf(form, "prevIndex");
  const waitIndex = indexOf(form, "waitIndex");
  const isRecursive = flagOf(form, "recursive");
  const isSorted = flagOf(form, "sorted");
  const isWatch = flagOf(form, "wait");
  const isDirectory = flagOf(form, "dir");
  const isQuorum = flagOf(form, "quorum");
  const isStream = flagOf(form, "stream");
  if (isWatch && method !== "GET") {
    throw new KeyRequestError("invalidField", '"wait" can only be used with GET requests');
  }
  const previousValue = form.get("prevValue");
  if (previousValue === "") {
    throw new KeyRequestError("previousValueRequired", '"prevValue" cannot be empty');
  }
  const isBrief = flagOf(form, "noValueOnSuccess");
  const ttl = ttlOf(form);
  const previousExists = optionalFlagOf(form, "prevExist");
  const isRefresh = optionalFlagOf(form, "refresh");
  const value = form.get("value") ?? "";
  if (isRefresh === true) {
    if (value !== "") {
      throw new KeyRequestError("refreshValue", "A value was provided on a refresh");
    }
    if (ttl === null) throw new KeyRequestError("refreshTtlRequired", "No TTL value set");
  }
  // Normalize the key first, so that `..` cannot escape the root directory of the user keys.
  const path = cleanPath(USER_ROOT + cleanPath(options.key));
  if (path.length >= MAX_KEY_PARTS && path.split("/").length > MAX_KEY_PARTS) {
    const advice = "read or delete a deeper one through a parent, with recursive=true";
    throw new KeyRequestError(
      "invalidField",
      `a key has at most ${MAX_KEY_PARTS} parts; ${advice}`,
    );
  }
  const isRead = method === "GET" || method === "HEAD";
  return {
    path,
    isRecursive,
    isSorted,
    isWatch,
    isStream,
    isBrief,
    isQuorum: isQuorum && method === "GET",
    // Precision loss is harmless, since such a large index is never reached.
    waitIndex: Number(waitIndex),
    change: isRead
      ? null
      : {
          method: method as "PUT",
          path,
          value,
          isDirectory,
          isRecursive,
          previousIndex,
          previousValue: previousValue ?? "",
          expiration: ttl === null ? 0n : expirationOf(options.now, ttl),
          ...(previousExists === undefined ? {} : { previousExists }),
          ...(isRefresh === undefined ? {} : { isRefresh }),
        },
  };
}

function expirationOf(now: bigint, ttlSeconds: bigint): bigint {
  const expiration = now + ttlSeconds * NANOS_PER_SECOND;
  return expiration > LATEST_EXPIRATION ? LATEST_EXPIRATION : expiration;
}

function indexOf(form: Form, name: string): bigint {
  const text = form.get(name);
  if (text === undefined) return 0n;
  return numberOf(text) ?? reject("indexNotANumber", `invalid value for "${name}"`);
}

function ttlOf(form: Form): bigint | null {
  const text = form.get("ttl") ?? "";
  if (text === "") return null;
  return numberOf(text) ?? reject("ttlNotANumber", 'invalid value for "ttl"');
}

function flagOf(form: Form, name: string): boolean {
  const text = form.get(name);
  if (text === undefined) return false;
  return booleanOf(text) ?? reject("invalidField", `invalid value for "${name}"`);
}

function optionalFlagOf(form: Form, name: string): boolean | undefined {
  const text = form.get(name);
  if (text === undefined) return undefined;
  return booleanOf(text) ?? reject("invalidField", `invalid value for ${name}`);
}

function reject(kind: ConstructorParameters<typeof KeyRequestError>[0], reason: string): never {
  throw new KeyRequestError(kind, reason);
}

/** Returns null if the text is not an unsigned 64-bit integer. */
function numberOf(text: ByteText): bigint | null {
  if (!/^[0-9]{1,20}$/.test(text)) return null;
  const value = BigInt(text);
  return value < 2n ** 64n ? value : null;
}

function booleanOf(text: ByteText): boolean | null {
  if (/^(1|t|T|TRUE|true|True)$/.test(text)) return true;
  return /^(0|f|F|FALSE|false|False)$/.test(text) ? false : null;
}
