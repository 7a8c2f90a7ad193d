/** A route of the Consul API. */

import type { Calls, OutputBudget } from "@kvorum/feature-kit";
import type { Query } from "./query.ts";

export interface Route {
  readonly method: "GET" | "PUT" | "DELETE";
  /** The path below `/v1/`. If it ends with a slash, the remainder of the path is the `target`. */
  readonly path: string;
  /** The query parameters that this route accepts in addition to the common parameters. */
  readonly parameters?: readonly string[];
  /** Whether `dc` may name an imported data center. */
  readonly readsImports?: boolean;
  /** The maximum body size. If it is not set, the route ignores the body. */
  readonly maxBodyBytes?: number;
  handle(request: ConsulRequest): Promise<Reply> | Reply;
}

export interface ConsulRequest {
  /** Percent-decoded. */
  readonly target: Buffer;
  readonly query: Query;
  readonly body: Buffer;
  /** The client's IP address, or the address of the `kvorum agent` that forwarded the request. */
  readonly clientHost: string;
  /** The client's node: the name of the forwarding agent, or else `clientHost`. */
  readonly node: string;
  readonly isFromAgent: boolean;
  /** True if auth is enabled and the request has no credentials. */
  readonly isAnonymous: boolean;
  readonly calls: Calls;
  readonly budget: OutputBudget;
  /**
   * Counts `bytes` against the limit on unsent output; a negative number releases them.
   * @throws Problem if the limit has evicted this response.
   */
  hold(bytes: number): void;
  /** Counts a direct read of the local store against the caller's rate limits. */
  chargeRead(bytes: number, keys: number): Promise<void>;
  /**
   * Runs `work` and logs it as the caller's access to `key`. The audit log otherwise misses direct
   * reads of the local store, and writes that the member makes under its own identity.
   */
  audited<Result>(
    verb: "read" | "write",
    key: Uint8Array,
    work: () => Promise<Result>,
  ): Promise<Result>;
}

/** Encoded JSON, whole or as a stream. `?pretty` has already been applied. */
export type JsonBody =
  { readonly json: Uint8Array } | { readonly chunks: AsyncIterable<Uint8Array> };

export interface Reply<Body = string | Uint8Array | JsonBody> {
  readonly status: number;
  /** A non-empty string is sent as JSON. Bytes are sent as plain text. */
  readonly body: Body;
  /** The `X-Consul-Index` of a route that supports blocking queries. */
  readonly index?: number;
}

export const EMPTY_REPLY: Reply = { status: 200, body: "" };

export const jsonReply = (value: unknown): Reply => ({ status: 200, body: JSON.stringify(value) });
