/**
 * Formats an event as the members of a JSON object. This runs for each write, so it appends to the
 * log's buffer instead of calling JSON.stringify on an object. All user text passes through
 * `#quoted` or `#bytes`.
 */

import { isUtf8 } from "node:buffer";
import { utf8ToBytes } from "@kvorum/base";
import { grpcStatusName } from "@kvorum/proto";
import type { ByteText } from "@kvorum/store";
import type { AuditEvent, KeyAccess, Operation, Transaction } from "../event.ts";
import {
  MAX_AGENT_CHARS,
  MAX_CACHED_HEAD_BYTES,
  MAX_CACHED_HEADS,
  MAX_KEY_BYTES,
  MAX_OPERATIONS,
} from "../limits.ts";
import type { RecordBuffer } from "./record-buffer.ts";

/**
 * Characters that JSON allows unescaped, but that some tools treat as line breaks or terminal
 * commands.
 */
const UNPRINTABLE = /[\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

// biome-ignore format: a table
const NAMES = [
  "user", "auth", "claimed_user", "remote", "agent", "api", "method", "verb", "target", "code",
  "http_status", "error", "outcome", "revision", "index", "bytes", "key", "key_base64", "range_end",
  "range_end_base64", "lease", "digest", "count", "ops", "failure_ops", "duration_ms",
] as const;
/** Each member's name with its punctuation, such as `,"user":`. Bytes copy faster than strings. */
const LABELS = Object.fromEntries(NAMES.map((name) => [name, utf8ToBytes(`,"${name}":`)])) as {
  readonly [name in (typeof NAMES)[number]]: Uint8Array;
};
const FIRST_OPERATION = utf8ToBytes('{"op":');
const NEXT_OPERATION = utf8ToBytes(',{"op":');
const SUCCEEDED = utf8ToBytes(',"succeeded":true');
const FAILED = utf8ToBytes(',"succeeded":false');
const ARRAY_START = utf8ToBytes("[");
const ARRAY_END = utf8ToBytes("]");
const OBJECT_END = utf8ToBytes("}");
const POINT = utf8ToBytes(".");
const POINT_ZERO = utf8ToBytes(".0");

/** The encoded caller and method of a connection's last record, and the fields that they encode. */
interface Head {
  readonly user: string;
  readonly auth: string;
  readonly agent: string;
  readonly api: string;
  readonly method: string;
  readonly verb: string;
  readonly bytes: Uint8Array;
}

/** Heads by remote address. */
const heads = new Map<string, Head>();

function escaped(text: string): string {
  return JSON.stringify(text).replace(
    UNPRINTABLE,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Lease and member IDs, as etcdctl prints them. */
export function hexId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** Appends the event's JSON object members, each preceded by a comma. */
export function formatEvent(event: AuditEvent, out: RecordBuffer): void {
  new Formatter(out).event(event);
}

class Formatter {
  readonly #out: RecordBuffer;
  #isTruncated = false;
  #operationsCount = 0;

  constructor(out: RecordBuffer) {
    this.#out = out;
  }

  event(event: AuditEvent): void {
    this.#head(event);
    if (event.target !== "") this.#name(LABELS.target, event.target);
    this.#access(event);
    if (event.txn !== null) this.#transaction(event.txn);
    if (event.params !== null) this.#params(event.params);
    this.#quoted(LABELS.code, grpcStatusName(event.status));
    if (event.httpStatus !== 0) this.#number(LABELS.http_status, event.httpStatus);
    if (event.error !== "") this.#quoted(LABELS.error, event.error);
    if (event.isDenied) this.#out.text(',"denied":true');
    if (event.outcome !== "") this.#quoted(LABELS.outcome, event.outcome);
    if (event.revision > 0) this.#number(LABELS.revision, event.revision);
    if (event.index > 0) this.#number(LABELS.index, event.index);
    if (event.bytes > 0) this.#number(LABELS.bytes, event.bytes);
    if (event.durationMs >= 0) this.#duration(event.durationMs);
    if (this.#isTruncated) this.#out.text(',"truncated":true');
  }

  /** Appends the caller and the method, which rarely change between a connection's requests. */
  #head(event: AuditEvent): void {
    const { principal, claimedUser, remote, agent, api, method, verb } = event;
    const user = principal?.user ?? "";
    const auth = principal?.auth ?? "none";
    const head = heads.get(remote);
    if (
      head?.method === method &&
      head.verb === verb &&
      head.api === api &&
      head.agent === agent &&
      head.user === user &&
      head.auth === auth &&
      claimedUser === ""
    ) {
      this.#out.bytes(head.bytes);
      return;
    }
    const start = this.#out.recordBytes;
    if (user !== "") this.#name(LABELS.user, user);
    this.#quoted(LABELS.auth, auth);
    if (claimedUser !== "") this.#name(LABELS.claimed_user, claimedUser);
    if (remote !== "") this.#quoted(LABELS.remote, remote);
    if (agent !== "") this.#quoted(LABELS.agent, agent.slice(0, MAX_AGENT_CHARS));
    this.#quoted(LABELS.api, api);
    this.#name(LABELS.method, method);
    this.#quoted(LABELS.verb, verb);
    const isLong =
      agent.length > MAX_AGENT_CHARS || this.#out.recordBytes - start > MAX_CACHED_HEAD_BYTES;
    if (claimedUser !== "" || isLong) return;
    if (heads.size >= MAX_CACHED_HEADS) heads.clear();
    heads.set(remote, { user, auth, agent, api, method, verb, bytes: this.#out.copyFrom(start) });
  }

  #access({ key, rangeEnd, lease, digest, count }: KeyAccess): void {
    if (key !== null) this.#bytes(LABELS.key, LABELS.key_base64, key);
    if (rangeEnd !== "") this.#bytes(LABELS.range_end, LABELS.range_end_base64, rangeEnd);
    if (lease !== 0n) this.#quoted(LABELS.lease, hexId(lease));
    if (digest !== "") this.#quoted(LABELS.digest, digest);
    if (count >= 0) this.#number(LABELS.count, count);
  }

  /** Lists the operations of the branch that ran. If the branch is unknown, lists both branches. */
  #transaction({ succeeded, success, failure }: Transaction): void {
    if (succeeded !== null) this.#out.bytes(succeeded ? SUCCEEDED : FAILED);
    this.#operations(LABELS.ops, succeeded === false ? failure : success);
    if (succeeded === null) this.#operations(LABELS.failure_ops, failure);
  }

  #operations(label: Uint8Array, operations: readonly Operation[]): void {
    this.#out.bytes(label);
    this.#out.bytes(ARRAY_START);
    for (const operation of operations) {
      if (++this.#operationsCount > MAX_OPERATIONS) {
        this.#isTruncated = true;
        break;
      }
      this.#quoted(operation === operations[0] ? FIRST_OPERATION : NEXT_OPERATION, operation.op);
      if (operation.txn === null) this.#access(operation);
      else this.#transaction(operation.txn);
      this.#out.bytes(OBJECT_END);
    }
    this.#out.bytes(ARRAY_END);
  }

  #params(params: NonNullable<AuditEvent["params"]>): void {
    this.#out.text(',"params":{');
    for (const [i, [name, value]] of Object.entries(params).entries()) {
      const label = `${i === 0 ? "" : ","}"${name}":`;
      if (typeof value === "string") this.#name(utf8ToBytes(label), value);
      else this.#out.text(`${label}${value}`);
    }
    this.#out.bytes(OBJECT_END);
  }

  /** Appends a duration with two decimals. */
  #duration(durationMs: number): void {
    const hundredths = Math.round(durationMs * 100);
    const fraction = hundredths % 100;
    this.#number(LABELS.duration_ms, (hundredths - fraction) / 100);
    this.#number(fraction < 10 ? POINT_ZERO : POINT, fraction);
  }

  #bytes(label: Uint8Array, base64Label: Uint8Array, whole: ByteText): void {
    const key = this.#limited(whole);
    this.#out.bytes(label);
    if (this.#out.quotedIfPlain(key)) return;
    const bytes = Buffer.from(key, "latin1");
    if (isUtf8(bytes)) this.#out.text(escaped(bytes.toString()));
    else {
      this.#out.drop(label.length);
      this.#quoted(base64Label, bytes.toString("base64"));
    }
  }

  #name(label: Uint8Array, text: string): void {
    this.#quoted(label, this.#limited(text));
  }

  #quoted(label: Uint8Array, text: string): void {
    this.#out.bytes(label);
    if (!this.#out.quotedIfPlain(text)) this.#out.text(escaped(text));
  }

  #number(label: Uint8Array, value: number): void {
    this.#out.bytes(label);
    this.#out.number(value);
  }

  #limited(text: string): string {
    if (text.length <= MAX_KEY_BYTES) return text;
    this.#isTruncated = true;
    return text.slice(0, MAX_KEY_BYTES);
  }
}
