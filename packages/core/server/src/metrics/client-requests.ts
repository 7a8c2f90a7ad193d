/**
 * Counts calls by the client's reported version for etcd_server_client_requests_total, and rejects
 * versions that are not valid UTF-8. Clients send the same version with every call, so the most
 * recently used counter is cached.
 */

import { type ErrorCode, RequestError } from "@kvorum/proto";
import type { Counter, Labelled } from "@kvorum/telemetry";

const UNKNOWN = "unknown";
const INVALID: ErrorCode = "InvalidClientAPIVersion";

export class ClientRequests {
  readonly #counters: Labelled<Counter>;
  readonly #lastVersions = { unary: "", stream: "" };
  readonly #last: { unary: Counter | null; stream: Counter | null } = { unary: null, stream: null };

  constructor(counters: Labelled<Counter>) {
    this.#counters = counters;
  }

  /** @param version - the `client-api-version` metadata, with one character per byte. */
  count(type: "unary" | "stream", version: string | undefined): RequestError | null {
    const text = version ?? UNKNOWN;
    const last = this.#last[type];
    if (last !== null && text === this.#lastVersions[type]) {
      last.value++;
      return null;
    }
    if (!isUtf8(text)) return new RequestError(INVALID);
    const counter = this.#counters.child(type, text);
    counter.value++;
    this.#last[type] = counter;
    this.#lastVersions[type] = text;
    return null;
  }
}

function isUtf8(latin1: string): boolean {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: everything that is plain ASCII
  if (/^[\x00-\x7f]*$/.test(latin1)) return true;
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(Buffer.from(latin1, "latin1"));
    return true;
  } catch {
    return false;
  }
}
