/** The requests that limits apply to: each route of the member's tables, and variants of them. */

import type { SeededRandom } from "@kvorum/base";
import { grpcRoute, httpRoute, routesOf, type TestedRoute } from "../../access/testing/routes.ts";
import type { LimitedSite } from "./site.ts";

/** A new route must obey the limits unless it is added here. */
const EXEMPT = [
  // Administration and diagnosis
  /^(Auth|Cluster|Maintenance|Health|Diagnosis|Limits|Backup|History|Access|Enforcement|Revocations)\/|KV\/Compact/,
  / \/(v2\/(members|machines|stats|auth)|config\/|v1\/status\/)/,
  / \/api\/v1\/(login|logout|me|auth|openapi|problems|cluster|stats|maintenance|rpc|snapshot|audit|doctor|callers|backups|revisions)/,
  // Keeping or releasing a lease, a lock or a registration
  /LeaseKeepAlive|\/(renew|beat|destroy|deregister)|check\/(pass|warn|fail|update)/,
  /^Catalog\/Admission/,
  /DELETE \/api\/v1\/(services|nodes)/,
];

const RANDOM_TRANSACTIONS = 24;
const key = (name: string) => ({ key: btoa(name) });
const MANY = { ...key("many/"), range_end: btoa("many0") };
/** Holds, but has too many keys for the member to predict that. */
const ALL_EXIST = [{ ...MANY, target: "MOD", result: "GREATER", mod_revision: 0 }];
const DELETE = { request_delete_range: key("private") };
const SWAP = { ...key("swapped"), ignore_value: true, prev_kv: true };

const call = (path: string, message: object): TestedRoute => ({
  ...grpcRoute(`/etcdserverpb.${path}`, JSON.stringify(message)),
  name: `${path} ${JSON.stringify(message).slice(0, 500)}`,
});

export const watchOf = (fields: object): TestedRoute =>
  call("Watch/Watch", { create_request: { ...key("private"), ...fields } });

export const LIST: TestedRoute = call("KV/Range", { ...MANY, limit: 10 });

/** Deletes nothing, after it has compared every key under `many/`. */
export const SCANNING_DELETE: TestedRoute = call("KV/Txn", {
  compare: ALL_EXIST,
  success: [{ request_delete_range: key("absent") }],
});

export async function shapesOf(site: LimitedSite, random: SeededRandom): Promise<TestedRoute[]> {
  const routes = (await routesOf(site)).filter(
    ({ api, name }) => api !== "http" && !EXEMPT.some((pattern) => pattern.test(name)),
  );
  const shapes = [
    ...routes,
    ...Array.from({ length: RANDOM_TRANSACTIONS }, () => call("KV/Txn", randomTxn(random, true))),
    SCANNING_DELETE,
    // These look like releases, but release nothing.
    call("KV/Txn", {
      compare: ALL_EXIST,
      success: [{ request_put: key("put") }],
      failure: [DELETE],
    }),
    call("KV/Txn", { success: [DELETE, { request_range: { ...key("a"), revision: 2 ** 30 } }] }),
    call("KV/Txn", {
      success: [{ request_txn: { compare: ALL_EXIST, success: [{ request_put: SWAP }] } }],
    }),
    call("KV/Put", SWAP),
    call("KV/Range", { ...key("deleted"), revision: 7 }),
    watchOf({ start_revision: 1 }),
    httpRoute("plain", "GET /api/v1/changes?key=private&after=1&wait=0s"),
    httpRoute("plain", "GET /api/v1/deleted-keys?deletedAt=8"),
    httpRoute("plain", "GET /api/v1/v2-keys?key=/private"),
    httpRoute("v2", "GET /v2/keys/private?wait=true&waitIndex=1"),
    httpRoute("v2", "DELETE /v2/keys/private?prevValue=another"),
    httpRoute("v2", "PUT /v2/keys/absent?refresh=true&ttl=5&prevExist=true"),
    httpRoute("consul", "GET /v1/kv/?recurse"),
    httpRoute("consul", "PUT /v1/kv/private?cas=0"),
  ];
  return shapes
    .map((shape) => ({ shape, rank: random.below(2 ** 30) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ shape }) => shape);
}

export const LARGE_PROBE: TestedRoute = call("KV/Range", key("health"));
export const LARGE_REFRESH: TestedRoute = httpRoute(
  "v2",
  "PUT /v2/keys/private?refresh=true&ttl=3600",
);

/** No transaction deletes a key that exists. */
function randomTxn(random: SeededRandom, mayNest: boolean): object {
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)]!;
  const operation = (): object =>
    pick([
      () => ({ request_range: pick([key("private"), key("absent"), { ...MANY, limit: 5 }]) }),
      () => ({ request_put: key(`put/${random.below(2 ** 30)}`) }),
      () => ({ request_delete_range: key("absent") }),
      ...(mayNest ? [() => ({ request_txn: randomTxn(random, false) })] : []),
    ])();
  const branch = () => Array.from({ length: random.below(3) }, operation);
  const keys = pick([key("private"), key("absent"), MANY]);
  const compare = [{ ...keys, target: "VERSION", result: pick(["EQUAL", "GREATER"]), version: 0 }];
  return { compare, success: branch(), failure: branch() };
}
