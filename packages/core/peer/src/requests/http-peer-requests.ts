/**
 * The PeerRequests client over HTTP, for Go etcd 3.4 to 3.7 and Kvorum members. See
 * docs/spec/peer-protocol.md 8.
 *
 * A member's URLs are tried in order until one URL returns a usable response or a definitive error.
 * One timeout covers all URLs. The caller is responsible for any further retries.
 */

import { bytesToUtf8, EMPTY_BYTES, type Timers, utf8ToBytes } from "@kvorum/base";
import type { CachingResolver, HttpResponse } from "@kvorum/net";
import { DecodeError, etcdserverpb, leasepb, RequestError } from "@kvorum/proto";
import {
  type HashLimits,
  type MaintenanceRequest,
  type MaintenanceResult,
  type PeerHash,
  type PeerLease,
  type PeerMembership,
  PeerRequestError,
  type PeerRequests,
  type PeerVersions,
  type RenewalBatch,
  type RequestLimits,
} from "../requests-port.ts";
import { CLUSTER_TOKEN_HEADER, KVORUM_HEADER } from "./kvorum-header.ts";
import { decodeLease } from "./lease-response.ts";
import { MAX_STATUS_BYTES } from "./limits.ts";
import { decodeMemberList } from "./member-list.ts";
import { PeerConnections, type PeerRequest, type TlsForConnection } from "./peer-connections.ts";
import { decodeRenewalResults, encodeRenewalBatch } from "./renewal-batch.ts";
import {
  errorOf,
  hashVerdicts,
  promoteVerdicts,
  renewBatchVerdicts,
  renewVerdicts,
  timeToLiveVerdicts,
  type VerdictTable,
} from "./verdicts.ts";

export interface HttpPeerRequestsOptions {
  readonly timers: Timers;
  /**
   * Returns the cluster ID, or null if it is not known yet. The ID is sent with hash and status
   * requests so that a member of another cluster rejects them.
   */
  readonly clusterId: () => bigint | null;
  /** TLS options for https URLs; null uses the Node.js defaults. */
  readonly tls: TlsForConnection | null;
  /** Resolves host names. Defaults to the Node.js lookup. */
  readonly names?: CachingResolver;
  /** The source IP address of connections, which peers compare with the certificate. */
  readonly localAddress?: string | null;
  /** Maps the stored peer URLs of a member to the URLs to dial. */
  readonly route?: (stored: readonly string[]) => readonly string[];
}

const NO_VERDICTS: VerdictTable = [];
const protobuf = { "Content-Type": "application/protobuf" };

export class HttpPeerRequests implements PeerRequests {
  readonly #options: HttpPeerRequestsOptions;
  readonly #connections: PeerConnections;
  /** One controller per in-flight request. */
  readonly #open = new Set<AbortController>();
  #isClosed = false;

  constructor(options: HttpPeerRequestsOptions) {
    this.#options = options;
    this.#connections = new PeerConnections(
      options.tls,
      options.names ?? null,
      options.localAddress,
    );
  }

  members(urls: readonly string[], limits: RequestLimits): Promise<PeerMembership> {
    return this.#request(urls, get("/members"), limits, NO_VERDICTS, ({ headers, body }) => {
      const clusterId = parseHexId(headers["x-etcd-cluster-id"]);
      const members = decodeMemberList(bytesToUtf8(body));
      if (clusterId === null || members === null) return null;
      const hash = headers[CLUSTER_TOKEN_HEADER.toLowerCase()];
      return { clusterId, members, ...(typeof hash === "string" && { clusterTokenHash: hash }) };
    });
  }

  versions(urls: readonly string[], limits: RequestLimits): Promise<PeerVersions> {
    return this.#request(urls, get("/version"), limits, NO_VERDICTS, readVersions);
  }

  isDowngradeEnabled(urls: readonly string[], limits: RequestLimits): Promise<boolean> {
    return this.#request(urls, get("/downgrade/enabled"), limits, NO_VERDICTS, ({ body }) => {
      const text = bytesToUtf8(body).trim();
      return text === "true" ? true : text === "false" ? false : null;
    });
  }

  async promote(
    urls: readonly string[],
    id: bigint,
    limits: RequestLimits & { readonly token?: string },
  ): Promise<readonly etcdserverpb.Member[]> {
    const { token = "" } = limits;
    const request: PeerRequest = {
      method: "POST",
      path: `/members/promote/${BigInt.asUintN(64, id)}`,
      headers: token === "" ? {} : { Authorization: token },
      body: EMPTY_BYTES,
      isIdempotent: false,
    };
    try {
      return await this.#request(urls, request, limits, promoteVerdicts, ({ body }) =>
        decodeMemberList(bytesToUtf8(body)),
      );
    } catch (error) {
      if (error instanceof PeerRequestError && error.status === 408) {
        throw new RequestError("Timeout");
      }
      throw error;
    }
  }

  hashKv(urls: readonly string[], revision: number, limits: HashLimits): Promise<PeerHash> {
    return this.#hash("/members/hashkv", urls, revision, limits);
  }

  digest(urls: readonly string[], revision: number, limits: RequestLimits): Promise<PeerHash> {
    return this.#hash("/kvorum/digest", urls, revision, limits);
  }

  #hash(
    path: string,
    urls: readonly string[],
    revision: number,
    limits: HashLimits,
  ): Promise<PeerHash> {
    const request: PeerRequest = {
      method: "GET",
      path,
      headers: {
        "Content-Type": "application/json",
        ...this.#clusterHeader(),
        ...(limits.isPaced === true ? { "X-Kvorum-Paced": "1" } : {}),
      },
      body: utf8ToBytes(revision === 0 ? "{}" : `{"revision":${revision}}`),
      isIdempotent: true,
    };
    return this.#request(urls, request, limits, hashVerdicts, ({ body }) => readHash(body));
  }

  renewLease(urls: readonly string[], id: bigint, limits: RequestLimits): Promise<number> {
    const body = etcdserverpb.encodeLeaseKeepAliveRequest({ ID: id });
    const request = post("/leases", body);
    return this.#request(urls, request, limits, renewVerdicts, (reply) => {
      const response = etcdserverpb.decodeLeaseKeepAliveResponse(reply.body);
      return response.ID === id ? response.TTL : null;
    });
  }

  async renewLeases(
    urls: readonly string[],
    batch: RenewalBatch,
    limits: RequestLimits,
  ): Promise<readonly number[] | null> {
    const request = {
      ...post("/kvorum/leases", encodeRenewalBatch(batch)),
      headers: { "Content-Type": "application/octet-stream", ...this.#clusterHeader() },
    };
    try {
      return await this.#request(urls, request, limits, renewBatchVerdicts, ({ body }) =>
        decodeRenewalResults(body, batch.ids.length),
      );
    } catch (error) {
      if (error instanceof PeerRequestError && error.status === 404) return null;
      throw error;
    }
  }

  timeToLive(
    urls: readonly string[],
    request: { readonly id: bigint; readonly keys: boolean },
    limits: RequestLimits,
  ): Promise<PeerLease> {
    const body = leasepb.encodeLeaseInternalRequest({
      LeaseTimeToLiveRequest: { ID: request.id, keys: request.keys },
    });
    return this.#request(
      urls,
      post("/leases/internal", body),
      limits,
      timeToLiveVerdicts,
      (response) => {
        const lease = decodeLease(response.body);
        return lease?.id === request.id ? lease : null;
      },
    );
  }

  status(urls: readonly string[], limits: RequestLimits): Promise<object> {
    const request: PeerRequest = {
      ...get("/kvorum/status"),
      headers: this.#clusterHeader(),
      maxBodyBytes: MAX_STATUS_BYTES,
    };
    return this.#request(urls, request, limits, NO_VERDICTS, ({ body }) => readObject(body));
  }

  tokens(urls: readonly string[], limits: RequestLimits): Promise<string> {
    const request = { ...get("/kvorum/tokens"), headers: this.#clusterHeader() };
    return this.#request(urls, request, limits, NO_VERDICTS, ({ body }) => bytesToUtf8(body));
  }

  maintain(
    urls: readonly string[],
    { id, method, body, caller }: MaintenanceRequest & { readonly id: bigint },
    limits: RequestLimits,
  ): Promise<MaintenanceResult> {
    const request: PeerRequest = {
      ...post(`/kvorum/maintenance/${method}`, body),
      headers: {
        ...this.#clusterHeader(),
        "X-Raft-To": id.toString(16),
        "X-Kvorum-Caller": new URLSearchParams(caller).toString(),
      },
      isIdempotent: method !== "Defragment" && method !== "MoveLeader",
    };
    return this.#request(urls, request, limits, NO_VERDICTS, ({ headers, body }) => {
      const status = Number(headers["grpc-status"]);
      if (!Number.isInteger(status)) return null;
      return status === 0 ? { response: body } : { status, message: bytesToUtf8(body) };
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const end of this.#open) end.abort("the connections were closed");
    this.#connections.close();
  }

  #clusterHeader(): Record<string, string> {
    const clusterId = this.#options.clusterId();
    return clusterId === null ? {} : { "X-Etcd-Cluster-ID": clusterId.toString(16) };
  }

  /**
   * @param read - parses the response; returns null for an invalid body and may throw DecodeError.
   */
  async #request<T>(
    urls: readonly string[],
    request: PeerRequest,
    { timeoutMs, signal }: RequestLimits,
    verdicts: VerdictTable,
    read: (response: HttpResponse) => T | null,
  ): Promise<T> {
    const what = `${request.method} ${request.path}`;
    if (this.#isClosed) throw new PeerRequestError(`${what}: the connections were closed`);
    const end = new AbortController();
    this.#open.add(end);
    const timer = this.#options.timers.after(timeoutMs, () => end.abort("request timed out"));
    const cancel = (): void => end.abort("the request was canceled");
    if (signal?.aborted) cancel();
    signal?.addEventListener("abort", cancel);
    let failure = new PeerRequestError(`${what}: the member has no URL`);
    try {
      for (const url of this.#options.route?.(urls) ?? urls) {
        if (end.signal.aborted) break;
        try {
          const response = await this.#connections.send(url, request, end.signal);
          return readResponse(response, `${request.method} ${url}${request.path}`, verdicts, read);
        } catch (error) {
          if (!(error instanceof PeerRequestError)) throw error;
          failure = error;
          // The member does not serve the path on its other URLs either.
          if (error.status === 404 && request.path.startsWith("/kvorum/")) break;
        }
      }
      throw failure;
    } finally {
      timer.cancel();
      signal?.removeEventListener("abort", cancel);
      this.#open.delete(end);
    }
  }
}

function get(path: string): PeerRequest {
  return { method: "GET", path, headers: {}, body: null, isIdempotent: true };
}

function post(path: string, body: Uint8Array): PeerRequest {
  return { method: "POST", path, headers: protobuf, body, isIdempotent: true };
}

/** How much of an error response's body is quoted in the error message. */
const SHOWN_CHARS = 200;

/**
 * @throws RequestError for a definitive error, PeerRequestError for any other unusable response.
 */
function readResponse<T>(
  response: HttpResponse,
  what: string,
  verdicts: VerdictTable,
  read: (response: HttpResponse) => T | null,
): T {
  const { status, body } = response;
  if (status !== 200) {
    const text = bytesToUtf8(body.subarray(0, SHOWN_CHARS));
    const verdict = errorOf(verdicts, { status, text });
    if (verdict !== null) throw verdict;
    throw new PeerRequestError(`${what}: status ${status}: ${text.trim()}`, status);
  }
  let value: T | null;
  try {
    value = read(response);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new PeerRequestError(`${what}: invalid response: ${error.message}`, status);
  }
  if (value === null) throw new PeerRequestError(`${what}: invalid response`, status);
  return value;
}

function parseHexId(header: string | string[] | undefined): bigint | null {
  return typeof header === "string" && /^[0-9a-f]{1,16}$/i.test(header)
    ? BigInt(`0x${header}`)
    : null;
}

function readVersions({ headers, body }: HttpResponse): PeerVersions | null {
  const fields = readObject(body);
  if (fields === null) return null;
  const { etcdserver: server, etcdcluster: cluster, storage } = fields;
  if (typeof server !== "string" || server === "") return null;
  return {
    server,
    cluster: isDecided(cluster, "not_decided") ? cluster : null,
    storage: isDecided(storage, "unknown") ? storage : null,
    ...(KVORUM_HEADER.toLowerCase() in headers && { isKvorum: true }),
  };
}

function isDecided(text: unknown, undecided: string): text is string {
  return typeof text === "string" && text !== "" && text !== undecided;
}

function readHash(body: Uint8Array): PeerHash | null {
  const fields = readObject(body);
  if (fields === null) return null;
  const header = fields["header"] ?? {};
  if (typeof header !== "object") return null;
  const revision = (header as Readonly<Record<string, unknown>>)["revision"] ?? 0;
  const hash = fields["hash"] ?? 0;
  const compactRevision = fields["compact_revision"] ?? 0;
  const hashRevision = fields["hash_revision"] ?? 0;
  return isInteger(revision) &&
    isInteger(hash) &&
    isInteger(compactRevision) &&
    isInteger(hashRevision)
    ? { hash, revision, compactRevision, hashRevision }
    : null;
}

function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

/**
 * Parses a JSON response that contains no 64-bit IDs. Doubles are precise enough for the counters
 * in such a response.
 */
function readObject(body: Uint8Array): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(bytesToUtf8(body));
    return typeof value === "object" && value !== null && !Array.isArray(value)
      ? (value as Readonly<Record<string, unknown>>)
      : null;
  } catch {
    return null;
  }
}
