/**
 * Registers proxies in the cluster, so that a MemberList request to any proxy returns all proxies.
 * Each proxy writes the key `<prefix>/<advertised URL>` within the namespace. The key is attached
 * to a lease that the proxy keeps alive.
 */

import { bytesToUtf8, type Timers, utf8ToBytes } from "@kvorum/base";
import type { Logger } from "@kvorum/telemetry";
import { type Client, ClientError, kv, LeaseSession, pause } from "@kvorum/transport";
import type { Namespace } from "./namespace.ts";

export interface ProxyRecord {
  readonly name: string;
  readonly clientUrl: string;
}

export interface RegistrationOptions {
  readonly client: Client;
  readonly namespace: Pick<Namespace, "add">;
  readonly prefix: string;
  readonly log: Logger;
  readonly timers: Timers;
}

const RETRY_MS = 1000;

export class Registration {
  readonly #client: Client;
  readonly #namespace: Pick<Namespace, "add">;
  readonly #prefix: string;
  readonly #log: Logger;
  readonly #timers: Timers;
  #session: LeaseSession | null = null;
  #isClosed = false;

  constructor(options: RegistrationOptions) {
    this.#client = options.client;
    this.#namespace = options.namespace;
    this.#prefix = options.prefix;
    this.#log = options.log;
    this.#timers = options.timers;
  }

  /**
   * Keeps the proxy registered until close(). Registers again with a new lease if the lease is
   * lost.
   */
  async hold(own: ProxyRecord, ttlSeconds: number): Promise<void> {
    while (!this.#isClosed) {
      let session: LeaseSession | null = null;
      try {
        session = await LeaseSession.open(this.#client, { ttlSeconds });
        this.#session = session;
        await this.#client.unary(kv.put, {
          key: this.#key(`/${own.clientUrl}`),
          value: utf8ToBytes(recordText(own)),
          lease: session.leaseId,
        });
        this.#log.info("registered session with lease", {
          addr: own.clientUrl,
          "lease-ttl": ttlSeconds,
        });
        await session.lost;
        if (!this.#isClosed) this.#log.warn("session expired; possible network partition");
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (this.#isClosed) return;
        this.#log.warn("failed to register", { error: error.message });
        // Stop renewing this lease, because the next attempt creates a new lease.
        await session?.close({ timeoutMs: RETRY_MS }).catch(() => {
          // The lease is no longer renewed and will expire.
        });
      }
      await pause(RETRY_MS, undefined, this.#timers);
    }
  }

  /**
   * Returns all currently registered proxies.
   *
   * @throws ClientError
   */
  async list(): Promise<readonly ProxyRecord[]> {
    const { kvs } = await this.#client.unary(kv.range, {
      key: this.#key("/"),
      // `0` is the character that follows `/`.
      rangeEnd: this.#key("0"),
    });
    return kvs.flatMap(({ value }) => parseRecord(bytesToUtf8(value)));
  }

  #key(end: string): Uint8Array {
    return this.#namespace.add(utf8ToBytes(`${this.#prefix}${end}`));
  }

  /** Deregisters the proxy. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#session?.close({ timeoutMs: RETRY_MS });
  }
}

/** Encodes a record in the format of Go's naming library. */
function recordText({ name, clientUrl }: ProxyRecord): string {
  return JSON.stringify({ Op: 0, Addr: clientUrl, Metadata: JSON.stringify({ name }) });
}

/** Returns an empty array if the value is not a proxy record. */
function parseRecord(text: string): readonly ProxyRecord[] {
  try {
    const { Addr: clientUrl, Metadata: metadata } = JSON.parse(text) as {
      readonly Addr: unknown;
      readonly Metadata: unknown;
    };
    const { name } = JSON.parse(String(metadata)) as { readonly name: unknown };
    return typeof clientUrl === "string" ? [{ name: String(name), clientUrl }] : [];
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) return [];
    throw error;
  }
}
