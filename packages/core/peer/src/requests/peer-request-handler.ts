/**
 * Serves HTTP requests from other members. See docs/spec/peer-protocol.md 8.
 *
 *   GET  /members               the member list
 *   POST /members/promote/{id}  promotes a learner to a voter; the ID is decimal
 *   GET  /members/hashkv        a hash of the keys; the request has a body
 *   GET  /version, /downgrade/enabled
 *   POST /leases, /leases/internal
 *   GET  /kvorum/digest         the running digest, which etcd does not serve
 *   POST /kvorum/leases         a batch of renewals, which etcd does not serve
 *   GET  /kvorum/status         the status for extensions, which etcd does not serve
 *   POST /kvorum/maintenance/{method}  for the console, which etcd does not serve
 *
 * Statuses and error messages match etcd's. Raft paths and all other paths are handled elsewhere.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import { bytesToUtf8, jsonString } from "@kvorum/base";
import { DecodeError, etcdserverpb, leasepb, RequestError } from "@kvorum/proto";
import {
  type MaintenanceRequest,
  type MaintenanceResult,
  PEER_MAINTENANCE,
  type PeerServices,
} from "../requests-port.ts";
import { readBoundedBody } from "./bounded-body.ts";
import { parseUint64 } from "./exact-json.ts";
import {
  CLUSTER_TOKEN_HEADER,
  KVORUM_HEADER,
  KVORUM_HEADER_VALUE,
  RESTORE_HEADER,
} from "./kvorum-header.ts";
import { encodeLeaseHead } from "./lease-response.ts";
import {
  MAX_HASH_REQUEST_BYTES,
  MAX_LEASE_REQUEST_BYTES,
  MAX_MAINTENANCE_REQUEST_BYTES,
} from "./limits.ts";
import { encodeMemberList } from "./member-list.ts";
import { decodeRenewalBatch, encodeRenewalResults } from "./renewal-batch.ts";
import {
  hashVerdicts,
  promoteVerdicts,
  renewBatchVerdicts,
  renewVerdicts,
  timeToLiveVerdicts,
  type VerdictTable,
  verdictOf,
} from "./verdicts.ts";

export interface PeerRequestHandlerOptions {
  readonly services: PeerServices;
  readonly clusterId: bigint;
  /** See `PeerMembership.clusterTokenHash`. */
  readonly clusterTokenHash?: string;
  /** Returns the JSON value for `/kvorum/status`. If absent, the path is not served. */
  readonly status?: () => object;
  /** Builds the table for `/kvorum/tokens`. If absent, the path is not served. */
  readonly tokens?: (() => Promise<string>) | undefined;
  /** Runs the methods of `/kvorum/maintenance/`. If absent, the paths are not served. */
  readonly maintenance?: {
    readonly memberId: bigint;
    run(
      request: MaintenanceRequest,
      address: string,
      signal: AbortSignal,
    ): Promise<MaintenanceResult>;
  };
  /**
   * Called if a service fails with anything other than a RequestError, which is a bug. The peer
   * gets a 500.
   */
  readonly onFailure: (path: string, error: unknown) => void;
}

const PROMOTE_PREFIX = "/members/promote/";
const MAINTENANCE_PREFIX = "/kvorum/maintenance/";

type Exchange = { readonly request: IncomingMessage; readonly response: ServerResponse };

export class PeerRequestHandler {
  readonly #options: PeerRequestHandlerOptions;
  readonly #clusterIdText: string;

  constructor(options: PeerRequestHandlerOptions) {
    this.#options = options;
    this.#clusterIdText = options.clusterId.toString(16);
  }

  /**
   * Handles the request, possibly asynchronously, and returns true. Returns false if this handler
   * does not serve the request's path.
   */
  handle(request: IncomingMessage, response: ServerResponse): boolean {
    const exchange: Exchange = { request, response };
    const url = request.url ?? "";
    const query = url.indexOf("?");
    const path = query < 0 ? url : url.slice(0, query);
    switch (path) {
      case "/members":
        if (allows(exchange, "GET")) this.#members(exchange);
        return true;
      case "/members/hashkv":
        if (allows(exchange, "GET")) {
          this.#hash(
            exchange,
            request.headers["x-kvorum-paced"] === "1" ? "pacedHashKv" : "hashKv",
          );
        }
        return true;
      case "/kvorum/digest":
        if (allows(exchange, "GET")) this.#hash(exchange, "digest");
        return true;
      case "/version":
        if (allows(exchange, "GET")) this.#version(exchange);
        return true;
      case "/downgrade/enabled":
        if (allows(exchange, "GET")) this.#downgrade(exchange);
        return true;
      case "/leases":
        if (allowsPost(exchange)) this.#renewLease(exchange);
        return true;
      case "/leases/internal":
        if (allowsPost(exchange)) this.#timeToLive(exchange);
        return true;
      case "/kvorum/leases":
        if (allows(exchange, "POST")) this.#renewLeases(exchange);
        return true;
      case "/kvorum/status":
        if (this.#options.status === undefined) return false;
        if (allows(exchange, "GET")) this.#status(exchange, this.#options.status);
        return true;
      case "/kvorum/tokens":
        if (this.#options.tokens === undefined) return false;
        if (allows(exchange, "GET")) this.#tokens(exchange, this.#options.tokens);
        return true;
      default:
        if (path.startsWith(MAINTENANCE_PREFIX))
          return this.#maintain(exchange, path.slice(MAINTENANCE_PREFIX.length));
        if (!path.startsWith(PROMOTE_PREFIX)) return false;
        if (allows(exchange, "POST")) this.#promote(exchange, path.slice(PROMOTE_PREFIX.length));
        return true;
    }
  }

  #members({ response }: Exchange): void {
    const { services, clusterTokenHash } = this.#options;
    this.#nameCluster(response);
    const restoreId = services.restoreId?.() ?? null;
    if (restoreId !== null) {
      response.setHeader(RESTORE_HEADER, restoreId);
      if (clusterTokenHash !== undefined)
        response.setHeader(CLUSTER_TOKEN_HEADER, clusterTokenHash);
    }
    respond(response, 200, "application/json", encodeMemberList(services.members()));
  }

  #version({ response }: Exchange): void {
    const { server, cluster, storage } = this.#options.services.versions();
    const body =
      `{"etcdserver":${jsonString(server)},"etcdcluster":${jsonString(cluster ?? "not_decided")},` +
      `"storage":${jsonString(storage ?? "unknown")}}`;
    response.setHeader(KVORUM_HEADER, KVORUM_HEADER_VALUE);
    respond(response, 200, "application/json", body);
  }

  /**
   * Serves the status. Like the Raft paths, this path requires the cluster ID header, which a web
   * page cannot send cross-origin.
   */
  #status({ request, response }: Exchange, status: () => object): void {
    if (request.headers["x-etcd-cluster-id"] === this.#clusterIdText) {
      respond(response, 200, "application/json", JSON.stringify(status()));
    } else {
      reject(response, 412, "cluster ID mismatch");
    }
  }

  #tokens(exchange: Exchange, build: () => Promise<string>): void {
    const { request, response } = exchange;
    if (request.headers["x-etcd-cluster-id"] !== this.#clusterIdText) {
      reject(response, 412, "cluster ID mismatch");
      return;
    }
    this.#settle(exchange, build(), {
      respond: (table) => respond(response, 200, "text/plain; charset=utf-8", table),
      reject: (error) => reject(response, 503, error.message),
    });
  }

  /**
   * The peer has authorized its caller. It needs no other proof, because any client of the peer port
   * can already send Raft messages.
   */
  #maintain(exchange: Exchange, name: string): boolean {
    const { maintenance } = this.#options;
    const method = PEER_MAINTENANCE.find((known) => known === name);
    if (maintenance === undefined || method === undefined) return false;
    if (!allows(exchange, "POST")) return true;
    const { request, response } = exchange;
    const { headers, socket } = request;
    if (headers["x-etcd-cluster-id"] !== this.#clusterIdText) {
      reject(response, 412, "cluster ID mismatch");
    } else if (headers["x-raft-to"] !== maintenance.memberId.toString(16)) {
      reject(response, 412, "member ID mismatch");
    } else {
      this.#withBody(exchange, MAX_MAINTENANCE_REQUEST_BYTES, (body) => {
        const call = { method, body, ...callerOf(request) };
        const sender = new AbortController();
        response.once("close", () => sender.abort());
        this.#settle(exchange, maintenance.run(call, socket.remoteAddress ?? "", sender.signal), {
          respond: (result) => {
            const [status, content] =
              "response" in result ? [0, result.response] : [result.status, result.message];
            response.setHeader("Grpc-Status", status);
            respond(response, 200, "application/octet-stream", content);
          },
          reject: (error) => reject(response, 500, error.message),
        });
      });
    }
    return true;
  }

  #downgrade(exchange: Exchange): void {
    const { response } = exchange;
    this.#nameCluster(response);
    this.#settle(exchange, this.#options.services.isDowngradeEnabled(), {
      respond: (isEnabled) => respond(response, 200, "text/plain", String(isEnabled)),
      reject: (error) => reject(response, 500, `failed linearized read: ${error.message}`),
    });
  }

  #promote(exchange: Exchange, idText: string): void {
    const { request, response } = exchange;
    this.#nameCluster(response);
    const id = parseUint64(idText);
    if (id === null) {
      reject(response, 404, `member ${idText} not found in cluster`);
      return;
    }
    const token = request.headers.authorization ?? "";
    this.#settle(exchange, this.#options.services.promote(id, token), {
      respond: (members) => respond(response, 200, "application/json", encodeMemberList(members)),
      reject: (error) => {
        const verdict = verdictOf(promoteVerdicts, error);
        if (verdict !== undefined) reject(response, verdict.status, verdict.text);
        else rejectInternally(response);
      },
    });
  }

  #hash(exchange: Exchange, method: "hashKv" | "pacedHashKv" | "digest"): void {
    const { request, response } = exchange;
    this.#nameCluster(response);
    const requested = request.headers["x-etcd-cluster-id"];
    if (requested !== undefined && requested !== this.#clusterIdText) {
      reject(response, 412, "cluster ID mismatch");
      return;
    }
    this.#withBody(exchange, MAX_HASH_REQUEST_BYTES, (body) => {
      const revision = readRevision(body);
      if (revision === null) {
        reject(response, 400, "error unmarshalling request");
        return;
      }
      const caller = new AbortController();
      response.once("close", () => caller.abort());
      this.#settle(exchange, this.#options.services[method](revision, caller.signal), {
        respond: (hash) => {
          const fields = [
            `"header":${hash.revision === 0 ? "{}" : `{"revision":${hash.revision}}`}`,
          ];
          if (hash.hash !== 0) fields.push(`"hash":${hash.hash}`);
          if (hash.compactRevision !== 0) fields.push(`"compact_revision":${hash.compactRevision}`);
          if (hash.hashRevision !== 0) fields.push(`"hash_revision":${hash.hashRevision}`);
          respond(response, 200, "application/json", `{${fields.join(",")}}`);
        },
        reject: (error) => rejectBy(hashVerdicts, response, error, 400),
      });
    });
  }

  #renewLease(exchange: Exchange): void {
    const { response } = exchange;
    this.#withBody(exchange, MAX_LEASE_REQUEST_BYTES, (body) => {
      const id = decoded(() => etcdserverpb.decodeLeaseKeepAliveRequest(body).ID);
      if (id === null) {
        reject(response, 400, "error unmarshalling request");
        return;
      }
      this.#settle(exchange, this.#options.services.renewLease(id), {
        respond: (ttl) =>
          respond(
            response,
            200,
            "application/protobuf",
            etcdserverpb.encodeLeaseKeepAliveResponse({ ID: id, TTL: ttl }),
          ),
        reject: (error) => rejectBy(renewVerdicts, response, error, 400),
      });
    });
  }

  #renewLeases(exchange: Exchange): void {
    const { request, response } = exchange;
    if (request.headers["x-etcd-cluster-id"] !== this.#clusterIdText) {
      reject(response, 412, "cluster ID mismatch");
      return;
    }
    this.#withBody(exchange, MAX_LEASE_REQUEST_BYTES, (body) => {
      const batch = decodeRenewalBatch(body);
      if (batch === null) {
        reject(response, 400, "error unmarshalling request");
        return;
      }
      this.#settle(exchange, this.#options.services.renewLeases(batch), {
        respond: (ttls) =>
          respond(response, 200, "application/octet-stream", encodeRenewalResults(ttls)),
        reject: (error) => rejectBy(renewBatchVerdicts, response, error, 400),
      });
    });
  }

  #timeToLive(exchange: Exchange): void {
    const { response } = exchange;
    this.#withBody(exchange, MAX_LEASE_REQUEST_BYTES, (body) => {
      const requested = decoded(
        () => leasepb.decodeLeaseInternalRequest(body).LeaseTimeToLiveRequest,
      );
      if (requested === null) {
        reject(response, 400, "error unmarshalling request");
        return;
      }
      const { ID: id, keys } = requested;
      this.#settle(exchange, this.#options.services.timeToLive({ id, keys }), {
        respond: (lease) => {
          const head = encodeLeaseHead(lease);
          response.writeHead(200, {
            "Content-Type": "application/protobuf",
            "Content-Length": head.length + lease.packedKeys.length,
          });
          response.write(head);
          response.end(lease.packedKeys);
        },
        reject: (error) => rejectBy(timeToLiveVerdicts, response, error, 500),
      });
    });
  }

  #nameCluster(response: ServerResponse): void {
    response.setHeader("X-Etcd-Cluster-ID", this.#clusterIdText);
  }

  #withBody(
    { request, response }: Exchange,
    maxBytes: number,
    read: (body: Uint8Array) => void,
  ): void {
    readBoundedBody(request, maxBytes, {
      complete: read,
      tooLong: () => {
        // The rest of the body is never read, so the connection cannot be reused.
        response.setHeader("Connection", "close");
        response.once("finish", () => request.destroy());
        reject(response, 413, "http: request body too large");
      },
      broken: () => {
        // The peer has disconnected, so there is no response to send.
        response.destroy();
      },
    });
  }

  #settle<T>(
    { request, response }: Exchange,
    outcome: Promise<T>,
    ways: { respond: (value: T) => void; reject: (error: RequestError) => void },
  ): void {
    outcome
      .then(ways.respond, (error: unknown) => {
        if (error instanceof RequestError) ways.reject(error);
        else throw error;
      })
      .catch((error: unknown) => {
        if (!response.headersSent) rejectInternally(response);
        this.#options.onFailure(request.url ?? "", error);
      });
  }
}

/** Returns whether the request uses `method`, and responds with 405 if not. */
function allows({ request, response }: Exchange, method: "GET" | "POST"): boolean {
  if (request.method === method) return true;
  response.setHeader("Allow", method);
  reject(response, 405, "Method Not Allowed");
  return false;
}

/** Like `allows` for POST, but omits the Allow header, because the lease paths do not send it. */
function allowsPost({ request, response }: Exchange): boolean {
  if (request.method === "POST") return true;
  reject(response, 405, "Method Not Allowed");
  return false;
}

function respond(
  response: ServerResponse,
  status: number,
  contentType: string,
  body: string | Uint8Array,
): void {
  const bytes = typeof body === "string" ? Buffer.from(body) : body;
  response.writeHead(status, { "Content-Type": contentType, "Content-Length": bytes.length });
  response.end(bytes);
}

/** Sends a plain-text error in the format of Go's http.Error. */
function reject(response: ServerResponse, status: number, text: string): void {
  response.setHeader("X-Content-Type-Options", "nosniff");
  respond(response, status, "text/plain; charset=utf-8", `${text}\n`);
}

function rejectInternally(response: ServerResponse): void {
  respond(response, 500, "application/json", '{"message":"Internal Server Error"}');
}

function rejectBy(
  table: VerdictTable,
  response: ServerResponse,
  error: RequestError,
  otherStatus: number,
): void {
  const verdict = verdictOf(table, error);
  reject(response, verdict?.status ?? otherStatus, verdict?.text ?? error.message);
}

/** Runs `decode`, and returns null if the bytes are not a valid message. */
function decoded<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

/**
 * Parses the revision from `{"revision":N}`. Returns 0 if it is omitted, or null if the body is
 * invalid.
 */
function readRevision(body: Uint8Array): number | null {
  let value: unknown;
  try {
    value = JSON.parse(bytesToUtf8(body));
  } catch {
    return null;
  }
  if (value === null) return 0;
  if (typeof value !== "object" || Array.isArray(value)) return null;
  const revision = (value as { revision?: unknown }).revision ?? 0;
  const isInt64 = Number.isInteger(revision) && Math.abs(revision as number) < 2 ** 63;
  return isInt64 ? (revision as number) : null;
}

function callerOf({ headers }: IncomingMessage): Pick<MaintenanceRequest, "caller"> {
  const query = new URLSearchParams(String(headers["x-kvorum-caller"] ?? ""));
  const [user, auth] = [query.get("user"), query.get("auth")];
  if (user === null) return {};
  return { caller: { user, auth: auth === "certificate" || auth === "token" ? auth : "basic" } };
}
