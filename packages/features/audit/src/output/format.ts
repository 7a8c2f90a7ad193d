/**
 * Formats an event as the members of a JSON object. This runs for each write, so it concatenates
 * strings instead of calling JSON.stringify on an object. All user text passes through `quoted`.
 */

import { isUtf8 } from "node:buffer";
import { grpcStatusName } from "@kvorum/proto";
import type { ByteText } from "@kvorum/store";
import type { AuditEvent, KeyAccess, Operation, Transaction } from "../event.ts";
import { MAX_AGENT_CHARS, MAX_KEY_BYTES, MAX_OPERATIONS } from "../limits.ts";

const NEEDS_ESCAPE = /[^ !#-[\]-~]/;
/**
 * Characters that JSON allows unescaped, but that some tools treat as line breaks or terminal
 * commands.
 */
const UNPRINTABLE = /[\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

function quoted(text: string): string {
  if (!NEEDS_ESCAPE.test(text)) return `"${text}"`;
  return JSON.stringify(text).replace(
    UNPRINTABLE,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Lease and member IDs, as etcdctl prints them. */
export function hexId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** Returns the event's JSON object members, each preceded by a comma. */
export function formatEvent(event: AuditEvent): string {
  return new Formatter().event(event);
}

class Formatter {
  #isTruncated = false;
  #operationsCount = 0;

  event(event: AuditEvent): string {
    const { principal } = event;
    let text = "";
    if (principal !== null && principal.user !== "")
      text += `,"user":${this.#name(principal.user)}`;
    text += `,"auth":"${principal?.auth ?? "none"}"`;
    if (event.claimedUser !== "") text += `,"claimed_user":${this.#name(event.claimedUser)}`;
    if (event.remote !== "") text += `,"remote":${quoted(event.remote)}`;
    if (event.agent !== "") text += `,"agent":${quoted(event.agent.slice(0, MAX_AGENT_CHARS))}`;
    text += `,"api":"${event.api}","method":${this.#name(event.method)},"verb":"${event.verb}"`;
    if (event.target !== "") text += `,"target":${this.#name(event.target)}`;
    text += this.#access(event);
    if (event.txn !== null) text += this.#transaction(event.txn);
    if (event.params !== null) {
      const members = Object.entries(event.params).map(
        ([name, value]) => `"${name}":${typeof value === "string" ? this.#name(value) : value}`,
      );
      text += `,"params":{${members.join(",")}}`;
    }
    text += `,"code":"${grpcStatusName(event.status)}"`;
    if (event.httpStatus !== 0) text += `,"http_status":${event.httpStatus}`;
    if (event.error !== "") text += `,"error":${quoted(event.error)}`;
    if (event.isDenied) text += ',"denied":true';
    if (event.outcome !== "") text += `,"outcome":"${event.outcome}"`;
    if (event.revision > 0) text += `,"revision":${event.revision}`;
    if (event.index > 0) text += `,"index":${event.index}`;
    if (event.bytes > 0) text += `,"bytes":${event.bytes}`;
    if (event.durationMs >= 0) text += `,"duration_ms":${milliseconds(event.durationMs)}`;
    return this.#isTruncated ? `${text},"truncated":true` : text;
  }

  #access({ key, rangeEnd, lease, digest, count }: KeyAccess): string {
    let text = key === null ? "" : this.#bytes("key", key);
    if (rangeEnd !== "") text += this.#bytes("range_end", rangeEnd);
    if (lease !== 0n) text += `,"lease":"${hexId(lease)}"`;
    if (digest !== "") text += `,"digest":"${digest}"`;
    return count < 0 ? text : `${text},"count":${count}`;
  }

  /** Lists the operations of the branch that ran. If the branch is unknown, lists both branches. */
  #transaction({ succeeded, success, failure }: Transaction): string {
    if (succeeded !== null) {
      return `,"succeeded":${succeeded},"ops":${this.#operations(succeeded ? success : failure)}`;
    }
    return `,"ops":${this.#operations(success)},"failure_ops":${this.#operations(failure)}`;
  }

  #operations(operations: readonly Operation[]): string {
    const texts: string[] = [];
    for (const operation of operations) {
      if (++this.#operationsCount > MAX_OPERATIONS) {
        this.#isTruncated = true;
        break;
      }
      const { op, txn } = operation;
      texts.push(
        `{"op":"${op}"${txn === null ? this.#access(operation) : this.#transaction(txn)}}`,
      );
    }
    return `[${texts.join(",")}]`;
  }

  #bytes(name: string, whole: ByteText): string {
    const key = this.#limited(whole);
    if (!NEEDS_ESCAPE.test(key)) return `,"${name}":"${key}"`;
    const bytes = Buffer.from(key, "latin1");
    if (isUtf8(bytes)) return `,"${name}":${quoted(bytes.toString())}`;
    return `,"${name}_base64":"${bytes.toString("base64")}"`;
  }

  #name(text: string): string {
    return quoted(this.#limited(text));
  }

  #limited(text: string): string {
    if (text.length <= MAX_KEY_BYTES) return text;
    this.#isTruncated = true;
    return text.slice(0, MAX_KEY_BYTES);
  }
}

/**
 * Formats a duration with two decimals. Uses integers, which are several times faster to format
 * than fractions.
 */
function milliseconds(durationMs: number): string {
  const hundredths = Math.round(durationMs * 100);
  const fraction = hundredths % 100;
  return `${(hundredths - fraction) / 100}.${fraction < 10 ? "0" : ""}${fraction}`;
}
