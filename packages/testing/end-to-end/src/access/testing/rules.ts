/** Who may use each route while auth is enabled. Add every new route here. */

/**
 * - `anyone`: no credentials are needed. The response must still omit what the caller may not read.
 * - `user`: any user.
 * - `root`: the root role, or a permission on the keys of the request.
 * - `etcd user`, `etcd root`: the same, but as in etcd, the revision of a JWT is not checked.
 */
export type Rule = "anyone" | "user" | "root" | "etcd user" | "etcd root";

const grpc = (service: string, methods: string): string[] =>
  methods.split(/\s+/).map((method) => `${service}/${method}`);

/** Expands lines such as `GET,PUT keys`. */
const http = (prefix: string, ...lines: readonly string[]): string[] =>
  lines.flatMap((line) => {
    const [methods, path] = line.split(" ") as [string, string];
    return methods.split(",").map((method) => `${method} ${prefix}${path}`);
  });

// biome-ignore format: one group of routes per line
const ROUTES: Readonly<Record<Rule, readonly string[]>> = {
  anyone: [
    ...grpc("Auth", "AuthStatus Authenticate"),
    ...grpc("Health", "Check List Watch"),
    ...http("/", "GET version", "GET metrics", "GET debug/vars", "GET debug/pprof/", "GET console", "GET console/", "GET v2"),
    ...http("/api/v1/", "POST login", "GET openapi.json", "GET problems/{code}"),
    ...http("/v1/agent/", "GET self", "GET services", "GET checks", "GET members", "GET service/{name}"),
    ...http("/v1/agent/health/service/", "GET id/{name}", "GET name/{name}"),
    ...http("/v1/catalog/", "GET datacenters", "GET services", "GET service/{name}", "GET nodes", "GET node/{name}", "GET node-services/{name}"),
    ...http("/v1/health/", "GET service/{name}", "GET checks/{name}", "GET state/{name}", "GET node/{name}"),
    ...http("/v1/status/", "GET leader", "GET peers"),
  ],
  "etcd user": [
    ...grpc("Lease", "LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive"),
    ...grpc("Cluster", "MemberList"),
    ...grpc("Maintenance", "Status Alarm"),
  ],
  "etcd root": [
    ...grpc("KV", "Compact"),
    ...grpc("Lease", "LeaseLeases"),
    ...grpc("Cluster", "MemberAdd MemberRemove MemberUpdate MemberPromote"),
    ...grpc("Maintenance", "Hash HashKV MoveLeader Snapshot Defragment Downgrade"),
    ...grpc("Auth", "AuthEnable AuthDisable"),
    ...grpc("Auth", "UserAdd UserGet UserList UserDelete UserChangePassword UserGrantRole UserRevokeRole"),
    ...grpc("Auth", "RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission RoleRevokePermission"),
  ],
  user: [
    "GET /example/stats",
    "POST /api/v1/logout",
    ...grpc("Schemas", "Check"),
    ...grpc("Catalog", "Admission"),
    "POST /api/v1/schemas/check",
    ...http("/api/v1/", "GET me", "GET cluster", "GET stats", "GET stats/history", "GET lock-queues", "GET maintenance"),
    ...http("/api/v1/", "POST leases", "GET,DELETE leases/{id}", "POST leases/{id}/renew"),
    ...http("/api/v1/", "GET services", "GET services/{service}", "GET nodes", "GET prometheus/targets"),
    ...http("/v1/session/", "GET list", "GET info/{name}", "GET node/{name}"),
  ],
  root: [
    ...grpc("KV", "Range RangeStream Put DeleteRange Txn"),
    ...grpc("Watch", "Watch"),
    ...grpc("Lock", "Lock Unlock"),
    ...grpc("Election", "Campaign Proclaim Leader Resign Observe"),
    ...grpc("Diagnosis", "Usage Settings Denials"),
    ...grpc("Limits", "Callers"),
    ...grpc("Access", "CertificateUsers"),
    ...grpc("Enforcement", "schemas"),
    ...grpc("History", "Times"),
    ...grpc("Enforcement", "revocations"),
    ...grpc("Revocations", "MemberKeys"),
    ...grpc("Backup", "Status List Now"),
    ...http("/v2/", "GET keys/private", "PUT keys/other", "GET members", "DELETE members/7", "GET machines"),
    ...http("/", "GET v2/stats/self", "GET v2/auth/users", "GET v2/auth/enable", "PUT config/local/log", "GET new"),
    ...http("/api/v1/", "GET,PUT,DELETE keys", "GET,PUT,DELETE keys/{key}", "GET,DELETE range", "POST txn"),
    ...http("/api/v1/", "GET history", "GET history/{key}", "GET v2-keys", "GET watch", "GET changes"),
    ...http("/api/v1/", "GET timeline", "GET deletions", "GET deleted-keys", "GET revisions/{revision}"),
    ...http("/api/v1/", "GET leases", "GET,POST,DELETE locks", "GET,POST,DELETE locks/{name}"),
    ...http("/api/v1/", "POST rpc/{method}", "GET snapshot", "GET audit", "GET doctor", "GET callers"),
    ...http("/api/v1/", "GET auth", "GET,POST backups", "GET backups/status", "PUT,DELETE nodes/{node}/drain"),
    ...http("/api/v1/services/{service}/", "PUT,DELETE {id}", "PUT,DELETE {id}/drain", "POST {id}/beat"),
    ...http("/v1/", "GET,PUT,DELETE kv/{name}", "PUT txn", "PUT catalog/register", "PUT catalog/deregister", "PUT agent/maintenance", "PUT agent/reload", "PUT agent/leave", "PUT agent/force-leave/{name}"),
    ...http("/v1/session/", "PUT create", "PUT renew/{name}", "PUT destroy/{name}"),
    ...http("/v1/agent/service/", "PUT register", "PUT deregister/{name}", "PUT maintenance/{name}"),
    ...http("/v1/agent/check/", "PUT register", "PUT deregister/{name}", "PUT update/{name}"),
    ...http("/v1/agent/check/", "PUT pass/{name}", "PUT warn/{name}", "PUT fail/{name}"),
  ],
};

export const RULES: ReadonlyMap<string, Rule> = new Map(
  Object.entries(ROUTES).flatMap(([rule, names]) => names.map((name) => [name, rule as Rule])),
);

/** Routes that change the test's member or wait. They are sent only by callers that must be denied. */
export const DISRUPTIVE: readonly string[] = [
  ...grpc("Auth", "AuthEnable AuthDisable"),
  "Cluster/MemberAdd",
  "Election/Observe",
  "GET /api/v1/doctor",
];

/** The only routes of these tables that the peer, metrics and probe ports may serve to anyone. */
export const PROBE_ROUTES: readonly string[] = ["GET /version", "GET /metrics", "GET /debug/vars"];
