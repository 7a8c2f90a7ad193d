/**
 * Models how etcd's Go client chooses endpoints and retries: calls go round-robin, a redirected call
 * is retried up to 100 times, and each new stream is preceded by a login.
 */

import { errorTable, etcdserverpb as pb } from "@kvorum/proto";
import type { ClientConnection, ClientStream } from "../cluster/calls.ts";
import { WATCH_PATH } from "../cluster/rpc.ts";
import type { Scheduler } from "../environment/scheduler.ts";

export const ROOT = { name: "root", password: "secret" };

const MAX_ATTEMPTS = 100;
const BACKOFF_MS = 25;
/** The delay before a keep-alive stream is reopened, and the interval for sending due renewals. */
const RENEWAL_RETRY_MS = 500;

interface StreamUser {
  readonly backoffMs: number;
  opened(stream: ClientStream): void;
  message(bytes: Uint8Array): void;
  closed(error: string): void;
}

export interface WatchHistory {
  /** The revision of the last event. */
  revision: number;
  createdCount: number;
  /** The error and the time with which each stream was closed. */
  readonly errors: string[];
  readonly closedMs: number[];
}

export class GoClient {
  /** The endpoints that the client can reach. */
  connections: readonly ClientConnection[];
  metadata: Record<string, string> = { "client-api-version": "3.7", "user-agent": "grpc-go/1" };
  /** The time between two attempts. A larger value also models the round trip of a distant client. */
  backoffMs = BACKOFF_MS;
  closedKeepAlivesCount = 0;
  readonly #scheduler: Scheduler;
  readonly #hasPassword: boolean;
  #picksCount = 0;

  constructor(
    scheduler: Scheduler,
    connections: readonly ClientConnection[],
    hasPassword: boolean,
  ) {
    this.#scheduler = scheduler;
    this.connections = connections;
    this.#hasPassword = hasPassword;
  }

  /** Resolves with the response, or with the message of the last error. */
  async call(
    method: string,
    request: Uint8Array,
    timeoutMs = Infinity,
  ): Promise<Uint8Array | string> {
    const path = method.startsWith("/") ? method : `/etcdserverpb.${method}`;
    const deadlineMs = this.#scheduler.nowMs + timeoutMs;
    for (let attempt = 1; ; attempt++) {
      const result = await this.#attempt(path, request, deadlineMs - this.#scheduler.nowMs);
      if (result !== errorTable.Redirected.text || attempt === MAX_ATTEMPTS) return result;
      await this.sleep(this.backoffMs);
    }
  }

  async logIn(): Promise<void> {
    while (this.#hasPassword) {
      // Release 3.4 sends no token with a login.
      if (this.metadata["client-api-version"] === "3.4") {
        const { token: _, ...metadata } = this.metadata;
        this.metadata = metadata;
      }
      const result = await this.call("Auth/Authenticate", pb.encodeAuthenticateRequest(ROOT));
      if (typeof result !== "string") {
        this.metadata = { ...this.metadata, token: pb.decodeAuthenticateResponse(result).token };
        return;
      }
      await this.sleep(BACKOFF_MS);
    }
  }

  /** Renews a lease after each third of its TTL, for the rest of the run. */
  async keepAlive(ID: bigint): Promise<void> {
    const state = { stream: null as ClientStream | null, dueMs: 0 };
    const sendIfDue = (): void => {
      if (this.#scheduler.nowMs >= state.dueMs)
        state.stream?.send(pb.encodeLeaseKeepAliveRequest({ ID }));
    };
    void this.#keepOpen("/etcdserverpb.Lease/LeaseKeepAlive", {
      backoffMs: RENEWAL_RETRY_MS,
      opened(stream) {
        state.stream = stream;
        sendIfDue();
      },
      message: (bytes) => {
        state.dueMs =
          this.#scheduler.nowMs + (1000 * pb.decodeLeaseKeepAliveResponse(bytes).TTL) / 3;
      },
      closed: () => void this.closedKeepAlivesCount++,
    });
    for (;;) {
      await this.sleep(RENEWAL_RETRY_MS);
      sendIfDue();
    }
  }

  /** Watches keys on one stream for the rest of the run. The result is updated as responses arrive. */
  watch(...keys: Uint8Array[]): WatchHistory {
    const seen: WatchHistory = { revision: 0, createdCount: 0, errors: [], closedMs: [] };
    let isCreated = false;
    void this.#keepOpen(WATCH_PATH, {
      backoffMs: this.backoffMs,
      opened(stream) {
        // Go's client resumes the watchers that were created in the random order of a map.
        if (isCreated) keys.push(keys.shift()!);
        isCreated = false;
        for (const key of keys) {
          const createRequest = { key, startRevision: seen.revision + 1 };
          stream.send(pb.encodeWatchRequest({ createRequest }));
        }
      },
      message(bytes) {
        const { created, events } = pb.decodeWatchResponse(bytes);
        isCreated ||= created;
        if (created) seen.createdCount++;
        for (const { kv } of events) seen.revision = kv!.modRevision;
      },
      closed: (error) => {
        seen.errors.push(error);
        seen.closedMs.push(this.#scheduler.nowMs);
      },
    });
    return seen;
  }

  sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => void this.#scheduler.after(durationMs, resolve));
  }

  async #keepOpen(path: string, { backoffMs, opened, message, closed }: StreamUser): Promise<void> {
    const run = () =>
      new Promise<string>((resolve) => {
        opened(
          this.#pick().stream(
            path,
            { message, ended: (end) => resolve(end.message) },
            this.metadata,
          ),
        );
      });
    for (;;) {
      await this.logIn();
      closed(await run());
      await this.sleep(backoffMs);
    }
  }

  #attempt(path: string, request: Uint8Array, leftMs: number): Promise<Uint8Array | string> {
    const timeoutMs = leftMs === Infinity ? null : Math.max(0, leftMs);
    return new Promise((resolve) => {
      if (timeoutMs !== null) this.#scheduler.after(timeoutMs, () => resolve("deadline exceeded"));
      this.#pick().unary(
        path,
        request,
        // A varying network delay shifts the deadline that the member computes.
        {
          timeoutMs: timeoutMs && timeoutMs + (this.#picksCount % 1000) / 100,
          metadata: this.metadata,
        },
        { responded: resolve, failed: ({ message }) => resolve(message), lost: resolve },
      );
    });
  }

  #pick(): ClientConnection {
    const open = this.connections.filter(
      ({ life, suspendedUntilMs }) => life.isServing && suspendedUntilMs <= this.#scheduler.nowMs,
    );
    const candidates = open.length > 0 ? open : this.connections;
    return candidates[this.#picksCount++ % candidates.length]!;
  }
}
