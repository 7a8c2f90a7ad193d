/** Forwards calls to the cluster as raw bytes, on behalf of the calling client. */

import { messageOf } from "@kvorum/base";
import type { CallContext, StreamCall, UnaryCall } from "@kvorum/http2";
import { GrpcStatus } from "@kvorum/proto";
import { type Client, ClientError, type Method } from "@kvorum/transport";
import { OWN_CALL_TIMEOUT_MS } from "../limits.ts";
import { CallSignal } from "./call-signal.ts";

/** Determines whether a call may be retried if its response was lost. */
export type CallKind = "read" | "write";

type RawMethod = Method<Uint8Array, Uint8Array>;

/** Returns a method descriptor that passes messages through as raw bytes. */
export function rawMethod(path: string, kind: CallKind): RawMethod {
  return {
    path,
    kind,
    encode: (bytes) => bytes as Uint8Array,
    decode: (bytes) => bytes,
  };
}

/** Returns the call's auth token, or "" if it has none. */
export function tokenOf(call: CallContext): string {
  return call.metadata("token") ?? call.metadata("authorization") ?? "";
}

export function needsLeader(call: CallContext): boolean {
  return call.metadata("hasleader") === "true";
}

export class Upstream {
  readonly client: Client;

  constructor(client: Client) {
    this.client = client;
  }

  /**
   * Makes a unary call to the cluster on behalf of `call`. The upstream call is cancelled if `call`
   * is cancelled.
   *
   * @throws ClientError
   */
  async unary(method: RawMethod, request: Uint8Array, call: CallContext): Promise<Uint8Array> {
    return await this.client.unary(method, request as never, {
      timeoutMs: call.deadlineMs,
      signal: CallSignal.of(call),
      isForHttpClient: call.requester.via === "http",
      failsIfFrozen: true,
      token: tokenOf(call),
      requireLeader: needsLeader(call),
    });
  }

  /** Makes a call for the proxy itself. @throws ClientError */
  async own(method: RawMethod, request: Uint8Array): Promise<Uint8Array> {
    return await this.client.unary(method, request as never, { timeoutMs: OWN_CALL_TIMEOUT_MS });
  }

  /** Forwards a server-streaming call, respecting backpressure from the client. */
  async stream(
    method: RawMethod,
    request: Uint8Array,
    call: StreamCall,
    change: (response: Uint8Array) => Uint8Array = (response) => response,
  ): Promise<void> {
    const canceled = new AbortController();
    call.onCancel(() => canceled.abort());
    let wake: (() => void) | null = null;
    call.onDrain(() => wake?.());
    const stream = await this.client.stream(method, {
      timeoutMs: call.deadlineMs,
      signal: canceled.signal,
      failsIfFrozen: true,
      token: tokenOf(call),
      requireLeader: needsLeader(call),
    });
    canceled.signal.addEventListener("abort", () => {
      stream.cancel();
      wake?.();
    });
    try {
      stream.send(request as never);
      stream.halfClose();
      for await (const response of stream) {
        if (call.send(change(response)) || !call.isOpen) continue;
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      call.end();
    } finally {
      stream.cancel();
    }
  }
}

/** Runs `work` to serve a call. If the upstream call fails, fails `call` with the same status. */
export function serveCall(call: UnaryCall | StreamCall, work: () => Promise<void>): void {
  work().catch((error: unknown) => {
    if (!call.isOpen) return;
    if (error instanceof ClientError) call.fail(error.status, error.description);
    else call.fail(GrpcStatus.Internal, messageOf(error));
  });
}
