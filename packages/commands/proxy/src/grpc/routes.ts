/** Routes for all v3 API methods. Methods without special handling are forwarded unchanged. */

import type { GrpcRoutes } from "@kvorum/http2";
import { auth, cluster, kv, lease, type Method, maintenance } from "@kvorum/transport";
import { CATALOG_ADMISSION_PATH, type Passage, SCHEMA_CHECK_PATH } from "./namespace.ts";
import type { RenewedTokens } from "./renewed-tokens.ts";
import { type CallKind, rawMethod, serveCall, type Upstream } from "./upstream.ts";

/** Methods that are registered separately, in kv.ts, lease.ts and member-list.ts. */
const SPECIAL: ReadonlySet<string> = new Set(
  [kv.range, kv.put, kv.deleteRange, kv.txn, kv.compact, lease.keepAlive, cluster.memberList].map(
    ({ path }) => path,
  ),
);

/** Server-streaming methods. */
const STREAMS: readonly string[] = [
  kv.rangeStream.path,
  maintenance.snapshot.path,
  "/v3electionpb.Election/Observe",
  "/grpc.health.v1.Health/Watch",
];

const OTHERS: readonly (readonly [string, CallKind])[] = [
  ["/v3lockpb.Lock/Lock", "write"],
  ["/v3lockpb.Lock/Unlock", "write"],
  ["/v3electionpb.Election/Campaign", "write"],
  ["/v3electionpb.Election/Proclaim", "write"],
  ["/v3electionpb.Election/Leader", "read"],
  ["/v3electionpb.Election/Resign", "write"],
  ["/grpc.health.v1.Health/Check", "read"],
  [SCHEMA_CHECK_PATH, "read"],
  [CATALOG_ADMISSION_PATH, "read"],
];

/** Path prefixes of the methods that may put or delete keys, or change read permissions. */
const CHANGING: readonly string[] = [
  lease.revoke.path,
  "/etcdserverpb.Auth/",
  "/v3lockpb.Lock/",
  "/v3electionpb.Election/",
];

interface Observers {
  /** Called after each call that may affect read results, even if the call failed. */
  readonly changed: () => void;
  readonly renewed: RenewedTokens;
}

export function registerOthers(
  routes: GrpcRoutes,
  upstream: Upstream,
  passages: ReadonlyMap<string, Passage>,
  { changed, renewed }: Observers,
): void {
  const known = [kv, lease, cluster, maintenance, auth].flatMap((service) =>
    (Object.values(service) as Method<unknown, unknown>[]).map(
      ({ path, kind }) => [path, kind] as const,
    ),
  );
  for (const [path, kind] of [...known, ...OTHERS]) {
    if (SPECIAL.has(path) || STREAMS.includes(path)) continue;
    const method = rawMethod(path, kind);
    const passage = passages.get(path);
    const isChanging = kind === "write" && CHANGING.some((start) => path.startsWith(start));
    routes.unary(path, (view, call) => {
      const request = passage === undefined ? view.slice() : passage.request(view.slice());
      serveCall(call, async () => {
        const response = await upstream.unary(method, request, call).finally(() => {
          if (isChanging) changed();
        });
        if (path === auth.authenticate.path) renewed.recordLogin(call, response);
        call.respond(passage === undefined ? response : passage.response(response));
      });
    });
  }
  for (const path of STREAMS) {
    const method = rawMethod(path, "read");
    const passage = passages.get(path);
    routes.serverStream(path, (view, call) => {
      const request = passage === undefined ? view.slice() : passage.request(view.slice());
      serveCall(call, () => upstream.stream(method, request, call, passage?.response));
    });
  }
}
