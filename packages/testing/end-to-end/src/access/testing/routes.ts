/** Reads the member's route tables, and builds a request for each route that passes validation. */

import { gatewayMethods, jsonToProto } from "@kvorum/server/extension";
import type { Site } from "./site.ts";

export interface TestedRoute {
  readonly api: "grpc" | "gateway" | "v2" | "http" | "plain" | "consul";
  /** The key of the route's rule. A gateway route has the name of its gRPC method. */
  readonly name: string;
  readonly method: string;
  readonly path: string;
  readonly body: Uint8Array;
}

const KEY = btoa("private");
const LEADER = { name: KEY, key: btoa("private/leader"), rev: 1, lease: 7 };

/** JSON for the gRPC methods. The others get an empty message. No request waits for another. */
const MESSAGES: Readonly<Record<string, object>> = {
  Range: { key: KEY },
  RangeStream: { key: KEY },
  Put: { key: btoa("other") },
  DeleteRange: { key: btoa("other") },
  Txn: { success: [{ request_range: { key: KEY } }] },
  Watch: { create_request: { key: KEY } },
  MemberAdd: { peerURLs: ["unix://none:1"], isLearner: true },
  MemberUpdate: { ID: 7, peerURLs: ["unix://none:2"] },
  Authenticate: { name: "alice", password: "secret" },
  UserAdd: { name: "root", password: "x" },
  UserGet: { name: "root" },
  RoleAdd: { name: "root" },
  RoleGet: { role: "root" },
  RoleGrantPermission: { name: "none", perm: { key: KEY } },
  Lock: { name: KEY, lease: 7 },
  Unlock: { key: btoa("other") },
  Campaign: { name: KEY, lease: 7 },
  Proclaim: { leader: LEADER },
  Resign: { leader: LEADER },
  Leader: { name: KEY },
  Observe: { name: KEY },
};

/** The patterns whose handlers route by themselves, with a request for each of their branches. */
const V2_REQUESTS: Readonly<Record<string, readonly string[]>> = {
  "/v2/": [
    ...["GET /v2/keys/private", "PUT /v2/keys/other", "GET /v2/members", "DELETE /v2/members/7"],
    ...["GET /v2/machines", "GET /v2/stats/self", "GET /v2/auth/users", "GET /v2/auth/enable"],
  ],
  "/new": ["GET /new"],
  "/config/local/log": ["PUT /config/local/log"],
};

/** The query and the body of routes that need them, by the route's name. */
const HTTP_REQUESTS: Readonly<Record<string, { query?: string; body?: object; name?: string }>> = {
  "GET /api/v1/keys": { query: "?key=private" },
  "PUT /api/v1/keys": { query: "?key=other" },
  "DELETE /api/v1/keys": { query: "?key=other" },
  "DELETE /api/v1/range": { query: "?prefix=other" },
  "GET /api/v1/history": { query: "?key=private" },
  "GET /api/v1/deleted-keys": { query: "?deletedAt=2" },
  "POST /api/v1/txn": { body: { do: [{ get: "private" }] } },
  "POST /api/v1/leases": { query: "?ttl=60" },
  "POST /api/v1/locks/{name}": { query: "?wait=0s" },
  "DELETE /api/v1/locks/{name}": { query: "?lease=7" },
  "POST /api/v1/locks": { query: "?name=other&wait=0s" },
  "GET /api/v1/locks": { query: "?name=private" },
  "DELETE /api/v1/locks": { query: "?name=other&lease=7" },
  "GET /api/v1/watch": { query: "?key=private" },
  "GET /api/v1/changes": { query: "?key=private&wait=0s" },
  "POST /api/v1/login": { body: { user: "alice", password: "secret" } },
  "POST /api/v1/rpc/{method}": { name: "auth/user/list", body: {} },
  "PUT /api/v1/services/{service}/{id}": { body: { address: "192.0.2.1:80" } },
  "PUT /v1/agent/service/register": { body: { Name: "other" } },
  "PUT /v1/agent/service/maintenance/{name}": { query: "?enable=true" },
  "PUT /v1/agent/check/register": { body: { Name: "second", ServiceID: "other", TTL: "1h" } },
  "PUT /v1/agent/check/update/{name}": { body: { Status: "passing" } },
  "PUT /v1/agent/maintenance": { query: "?enable=false" },
  "PUT /v1/agent/leave": { query: "?kvorum-authorize=true" },
  "PUT /v1/agent/reload": { query: "?kvorum-authorize=true" },
  "PUT /v1/catalog/register": { body: { Node: "other", Address: "192.0.2.1" } },
  "PUT /v1/catalog/deregister": { body: { Node: "other" } },
  "PUT /v1/txn": { body: [{ KV: { Verb: "get", Key: "private" } }] },
  "GET /v1/health/state/{name}": { name: "any" },
};

export async function routesOf(
  site: Pick<Site, "server" | "url" | "consulRoutes">,
): Promise<TestedRoute[]> {
  const { grpc, http } = site.server.routes();
  return [
    ...grpc.map((path) => grpcRoute(path)),
    ...[...gatewayMethods].map(([path, method]) => {
      const body = Buffer.from(messageOf(method.path));
      return { ...grpcRoute(method.path), api: "gateway" as const, path, body };
    }),
    ...http.flatMap((pattern) => {
      if (pattern === "/v3/" || pattern === "/api/v1/") return [];
      const requests = V2_REQUESTS[pattern];
      if (requests === undefined) return httpRoute("http", `GET ${pattern}`);
      return requests.map((name) => httpRoute("v2", name));
    }),
    ...(await plainRoutes(site)).map((name) => httpRoute("plain", name)),
    ...site.consulRoutes.map(({ method, path }) =>
      httpRoute("consul", `${method} /v1/${path.replace(/\/$/, "/{name}")}`),
    ),
  ];
}

const messageOf = (path: string): string => JSON.stringify(MESSAGES[path.split("/")[2]!] ?? {});

export function grpcRoute(path: string, message = messageOf(path)): TestedRoute {
  const json = Buffer.from(message);
  // RangeStream has the request of Range, and no gateway route.
  const described = path.replace("RangeStream", "Range");
  const method = [...gatewayMethods.values()].find((one) => one.path === described);
  const isAdminCall = path.startsWith("/kvorum.");
  return {
    api: "grpc",
    name: path.replace(/^.*\./, ""),
    method: "POST",
    path,
    body: method ? jsonToProto(method.request, json) : isAdminCall ? json : new Uint8Array(0),
  };
}

export function httpRoute(api: TestedRoute["api"], name: string): TestedRoute {
  const [method, template] = name.split(" ") as [string, string];
  const { query = "", body, name: variable } = HTTP_REQUESTS[name] ?? {};
  // Writes go to another name, so that the secrets stay in place.
  const path = template
    .replace("{id}", "7")
    .replace(/\{[^}]+\}/g, variable ?? (method === "GET" ? "private" : "other"));
  const text = body === undefined ? "" : JSON.stringify(body);
  return { api, name, method, path: path + query, body: Buffer.from(text) };
}

/** The OpenAPI document is generated from the route table of the plain API. */
async function plainRoutes({ url }: Pick<Site, "url">): Promise<string[]> {
  const { paths } = (await (await fetch(`${url}/api/v1/openapi.json`)).json()) as {
    paths: Record<string, object>;
  };
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} /api/v1${path}`),
  );
}
