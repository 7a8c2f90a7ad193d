/** Fake peers and a recording logger for this package's tests. */

import {
  type PeerHash,
  type PeerLease,
  type PeerMembership,
  PeerRequestError,
  type PeerRequests,
  type PeerVersions,
  type RenewalBatch,
  type RequestLimits,
} from "@kvorum/peer";
import { etcdserverpb } from "@kvorum/proto";
import { Logger } from "@kvorum/telemetry";

/** The responses of the member at a URL. A request without a handler fails. */
export interface FakeResponses {
  readonly members?: () => PeerMembership | Promise<PeerMembership>;
  readonly versions?: () => PeerVersions | Promise<PeerVersions>;
  readonly isDowngradeEnabled?: () => boolean | Promise<boolean>;
  readonly promote?: (id: bigint) => readonly etcdserverpb.Member[];
  readonly hashKv?: (revision: number) => PeerHash | Promise<PeerHash>;
  readonly digest?: (revision: number) => PeerHash | Promise<PeerHash>;
  readonly status?: () => object | Promise<object>;
  readonly renewLease?: (id: bigint) => number | Promise<number>;
  readonly renewLeases?: (batch: RenewalBatch) => readonly number[] | Promise<readonly number[]>;
  readonly timeToLive?: (request: { id: bigint; keys: boolean }) => PeerLease | Promise<PeerLease>;
}

export class FakePeerRequests implements PeerRequests {
  /** Responses, keyed by URL. */
  readonly responses = new Map<string, FakeResponses>();
  /** The requests made, in order, as `operation url`. Includes the timeout when relevant. */
  readonly requested: string[] = [];
  readonly timeoutsMs: number[] = [];

  members(urls: readonly string[], limits: RequestLimits): Promise<PeerMembership> {
    return this.#query("members", urls, limits, (responses) => responses.members?.());
  }
  versions(urls: readonly string[], limits: RequestLimits): Promise<PeerVersions> {
    return this.#query("versions", urls, limits, (responses) => responses.versions?.());
  }
  isDowngradeEnabled(urls: readonly string[], limits: RequestLimits): Promise<boolean> {
    return this.#query("downgrade", urls, limits, (responses) => responses.isDowngradeEnabled?.());
  }
  promote(urls: readonly string[], id: bigint, limits: RequestLimits) {
    return this.#query("promote", urls, limits, (responses) => responses.promote?.(id));
  }
  hashKv(urls: readonly string[], revision: number, limits: RequestLimits): Promise<PeerHash> {
    return this.#query(`hashKv(${revision})`, urls, limits, (responses) =>
      responses.hashKv?.(revision),
    );
  }
  digest(urls: readonly string[], revision: number, limits: RequestLimits): Promise<PeerHash> {
    return this.#query("digest", urls, limits, (responses) => responses.digest?.(revision));
  }
  renewLease(urls: readonly string[], id: bigint, limits: RequestLimits): Promise<number> {
    return this.#query("renewLease", urls, limits, (responses) => responses.renewLease?.(id));
  }
  /** Without a handler, behaves like a member that does not accept batches. */
  async renewLeases(urls: readonly string[], batch: RenewalBatch, limits: RequestLimits) {
    if (!urls.some((url) => this.responses.get(url)?.renewLeases !== undefined)) return null;
    return await this.#query("renewLeases", urls, limits, (one) => one.renewLeases?.(batch));
  }
  timeToLive(
    urls: readonly string[],
    request: { id: bigint; keys: boolean },
    limits: RequestLimits,
  ): Promise<PeerLease> {
    return this.#query("timeToLive", urls, limits, (responses) => responses.timeToLive?.(request));
  }
  status(urls: readonly string[], limits: RequestLimits): Promise<object> {
    return this.#query("status", urls, limits, (responses) => responses.status?.());
  }
  tokens(): Promise<never> {
    return Promise.reject(new PeerRequestError("GET /kvorum/tokens: status 404", 404));
  }
  maintain(): Promise<never> {
    return Promise.reject(new Error("a member does not forward maintenance requests itself"));
  }
  close(): void {}

  async #query<T>(
    operation: string,
    urls: readonly string[],
    { timeoutMs }: RequestLimits,
    respond: (responses: FakeResponses) => T | Promise<T> | undefined,
  ): Promise<T> {
    for (const url of urls) {
      this.requested.push(`${operation} ${url}`);
      this.timeoutsMs.push(timeoutMs);
      const value = respond(this.responses.get(url) ?? {});
      if (value !== undefined) return value;
    }
    throw new PeerRequestError(`no response from ${urls.join(",")}`);
  }
}

export interface RecordedLog {
  readonly log: Logger;
  /** Log lines formatted as `level: message`, followed by the error field if present. */
  readonly lines: string[];
}

export function recordLog(): RecordedLog {
  const lines: string[] = [];
  const log = Logger.create({
    level: "debug",
    format: "json",
    sinks: [
      {
        write(text) {
          const { level, msg, error } = JSON.parse(text) as Record<string, string>;
          lines.push(`${level}: ${msg}${error === undefined ? "" : `: ${error}`}`);
        },
        flush(): void {},
        close(): void {},
      },
    ],
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
  });
  return { log, lines };
}

export function fakeMember(fields: Partial<etcdserverpb.Member>): etcdserverpb.Member {
  return { ...etcdserverpb.createMember(), ...fields };
}
