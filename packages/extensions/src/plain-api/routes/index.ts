/** The route table of the plain API. Version 1 only gains routes and fields. */

import { jsonReply, jsonResponse, type Route, route } from "../http/route.ts";
import { explain, isProblemCode, Problem } from "../problems.ts";
import * as administration from "./administration.ts";
import { getHistory } from "./history.ts";
import * as keys from "./keys.ts";
import * as leases from "./leases.ts";
import * as locks from "./locks.ts";
import { openApiDocument } from "./openapi.ts";
import * as range from "./range.ts";
import * as schema from "./schemas.ts";
import * as session from "./session.ts";
import { transaction } from "./transaction.ts";
import * as watch from "./watch.ts";

const openApi = route({
  id: "getOpenApi",
  method: "GET",
  path: "/openapi.json",
  summary: "Describe this API",
  query: {},
  responses: { 200: jsonResponse("The OpenAPI document", { type: "object" }) },
  isPublic: true,
  handle: () => jsonReply(200, openApiDocument(routes)),
});

const problemType = route({
  id: "getProblemType",
  method: "GET",
  path: "/problems/{code}",
  summary: "Explain the code of a problem",
  query: {},
  responses: { 200: { description: "The explanation", content: { "text/plain": schema.string } } },
  isPublic: true,
  handle({ target }) {
    const code = target.toString();
    if (!isProblemCode(code)) throw new Problem("RouteNotFound", "there is no such problem code");
    return { status: 200, contentType: "text/plain; charset=utf-8", body: explain(code) };
  },
});

// biome-ignore format: one line per resource
export const routes: readonly Route[] = [
  keys.getKey, keys.putKey, keys.deleteKey,
  range.getRange, range.deleteRange,
  getHistory,
  transaction,
  leases.createLease, leases.listLeases, leases.getLease, leases.renew, leases.revoke,
  locks.acquire, locks.inspect, locks.release,
  watch.watch, watch.poll,
  session.login, session.me,
  administration.rpc, administration.snapshot,
  openApi, problemType,
];
