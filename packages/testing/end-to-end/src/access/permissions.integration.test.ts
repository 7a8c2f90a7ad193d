/**
 * Sends every route of the member's route tables, on every listener, as every kind of caller, and
 * compares the outcome with `rules.ts`. A route without a rule fails the test.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { routesOf, type TestedRoute } from "./testing/routes.ts";
import { DISRUPTIVE, PROBE_ROUTES, RULES, type Rule } from "./testing/rules.ts";
import { isDenial, send } from "./testing/send.ts";
import { type Caller, type Listener, SECRET, startSite } from "./testing/site.ts";

/** The credentials that each API understands. It treats any others as absent or invalid. */
const METHODS = {
  grpc: ["token", "certificate"],
  gateway: ["token"],
  v2: ["password", "certificate"],
  http: ["token", "password", "certificate"],
  plain: ["token", "password", "certificate"],
  consul: ["password", "certificate"],
} as const satisfies Record<TestedRoute["api"], readonly Caller["method"][]>;

/** Whether the route must serve the caller. Null if the rule leaves it open. */
function isAllowed({ api }: TestedRoute, rule: Rule, caller: Caller): boolean | null {
  if (rule === "anyone" && caller.method === "none") return true;
  // gRPC has no convention for forwarded calls, so the proxies omit such a certificate.
  if (api === "grpc" && caller.isForwarded) return null;
  const isUnderstood = (METHODS[api] as readonly string[]).includes(caller.method);
  // As in etcd, the gRPC services check a token's revision only for access to keys.
  if (caller.isStale && (rule === "etcd user" || rule === "etcd root") && isUnderstood) return null;
  if (!isUnderstood || caller.user === null || caller.isStale || caller.isForwarded) {
    return rule === "anyone" ? null : false;
  }
  return caller.user === "root" || ["anyone", "user", "etcd user"].includes(rule);
}

test("every route has a rule, and applies it on every listener to every kind of caller", async (t) => {
  const site = await startSite(t);
  assert.deepEqual(site.disabled.toSorted(), ["dns", "join", "tracing"], "these have no routes");
  const routes = await routesOf(site);
  const names = [...new Set(routes.map(({ name }) => name))].sort();
  assert.deepEqual(names, [...RULES.keys()].sort());
  const wrong: string[] = [];
  const check = async (route: TestedRoute, listener: Listener, caller: Caller): Promise<void> => {
    const rule = RULES.get(route.name)!;
    const expected = isAllowed(route, rule, caller);
    if (DISRUPTIVE.includes(route.name) && expected !== false) return;
    const { status, text } = await send(listener, route, caller);
    const mayRead =
      caller.user === "root" &&
      isAllowed(route, rule === "anyone" ? "root" : rule, caller) !== false;
    const leaks = !mayRead && [SECRET, btoa(SECRET)].some((secret) => text.includes(secret));
    if (expected === isDenial(route, { status, text }) || leaks) {
      wrong.push(`${route.api} ${route.name} as ${caller.name}: ${status} ${text.slice(0, 100)}`);
    }
  };
  for (const route of routes) {
    for (const listener of route.api === "consul" ? site.consul : site.clients) {
      if (route.name.startsWith("PUT /v1/agent/")) await site.registerService();
      const callers = site.callers.filter(
        (one) => (one.certificate !== null) === listener.isSecure,
      );
      await Promise.all(callers.map((caller) => check(route, listener, caller)));
    }
  }
  assert.deepEqual(wrong, []);
});

test("the peer, metrics and probe ports serve only probes, even while auth is off", async (t) => {
  const routes = await routesOf(await startSite(t));
  const site = await startSite(t, { hasProbePort: true });
  const anonymous = site.callers.find(({ method }) => method === "none")!;
  const served = async (listener: Listener): Promise<string[]> => {
    const names: string[] = [];
    for (const route of routes.filter(({ api }) => api !== "grpc")) {
      const { status } = await send(listener, route, anonymous);
      if (status !== 404 && status !== 401) names.push(route.name);
    }
    return names.filter((name) => !PROBE_ROUTES.includes(name));
  };
  for (const listener of site.others) assert.deepEqual(await served(listener), [], listener.name);
});
