/** The route table of the plain API. Changes to version 1 may only add routes and fields. */

import {
  featuresOf,
  findProblemType,
  jsonReply,
  jsonResponse,
  Problem,
  type Route,
  route,
  schema,
} from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import * as administration from "./administration.ts";
import { getAuthState } from "./auth-state.ts";
import { getCluster } from "./cluster.ts";
import { getHistory } from "./history.ts";
import * as keys from "./keys.ts";
import * as leases from "./leases.ts";
import * as locks from "./locks.ts";
import { openApiDocument } from "./openapi.ts";
import * as range from "./range.ts";
import { getRevision } from "./revisions.ts";
import * as session from "./session.ts";
import { getStats, getStatsHistory } from "./stats.ts";
import * as timeline from "./timeline.ts";
import { transaction } from "./transaction.ts";
import { getV2Keys } from "./v2-keys.ts";
import * as watch from "./watch.ts";

const openApi = route({
  id: "getOpenApi",
  method: "GET",
  path: "/openapi.json",
  summary: "Describe this API",
  query: {},
  responses: { 200: jsonResponse("The OpenAPI document", { type: "object" }) },
  isPublic: true,
  handle({ calls: { host } }) {
    const schemas = featuresOf(host).flatMap((feature) => Object.entries(feature.schemas ?? {}));
    return jsonReply(200, openApiDocument(routesOf(host), Object.fromEntries(schemas)));
  },
});

const problemType = route({
  id: "getProblemType",
  method: "GET",
  path: "/problems/{code}",
  summary: "Explain the code of a problem",
  query: {},
  responses: { 200: { description: "The explanation", content: { "text/plain": schema.string } } },
  isPublic: true,
  handle({ target, calls }) {
    const code = target.toString();
    const added = featuresOf(calls.host).flatMap(({ problems = [] }) => problems);
    const type = findProblemType(code) ?? added.find((one) => one.code === code);
    if (type === undefined) throw new Problem("RouteNotFound", "there is no such problem code");
    const body = `${code} (${type.status}): ${type.title}\n\n${type.advice}\n`;
    return { status: 200, contentType: "text/plain; charset=utf-8", body };
  },
});

// biome-ignore format: one line per resource
export const builtInRoutes: readonly Route[] = [
  keys.getKey, keys.putKey, keys.deleteKey,
  range.getRange, range.deleteRange,
  getHistory, getRevision,
  timeline.getTimeline, timeline.listDeletions, timeline.listDeletedKeys,
  getV2Keys,
  transaction,
  leases.createLease, leases.listLeases, leases.getLease, leases.renew, leases.revoke,
  locks.acquire, locks.inspect, locks.release, locks.listQueues,
  watch.watch, watch.poll,
  session.login, session.logout, session.me,
  getAuthState,
  getCluster, getStats, getStatsHistory,
  administration.rpc, administration.snapshot,
  openApi, problemType,
];

/** Returns the built-in routes, followed by those of the enabled features. */
export function routesOf(host: ExtensionHost): readonly Route[] {
  const added = featuresOf(host).flatMap(({ routes }) => routes);
  return [...builtInRoutes, ...added];
}
