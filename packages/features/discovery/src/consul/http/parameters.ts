/** Decides which query parameters a route uses, ignores or rejects. */

import { httpError, unsupported } from "../errors.ts";
import { Query } from "./query.ts";
import type { Route } from "./route.ts";

/** Parameters that clients may add to any request. `near` only affects the order of results. */
const COMMON = ["dc", "token", "index", "wait", "stale", "cached", "consistent", "near", "pretty"];
/**
 * Parameters of unsupported features, each mapped to the value that disables the feature. An empty
 * value also disables it.
 */
const NEUTRAL_VALUES = new Map([
  ["ns", "default"],
  ["partition", "default"],
  ["peer", ""],
  ["filter", ""],
  ["flags", "0"],
  ["segment", "_all"],
]);
/** Unsupported parameters, each with the reads in which Consul acts on it. */
const UNSUPPORTED_IN_READS = new Map([
  ["ns", /^(?!status\/|agent\/(?:self|members)|catalog\/(?:datacenters|nodes))/],
  ["partition", /^(?!status\/|agent\/self|catalog\/datacenters)/],
  ["peer", /^(?:catalog|health)\/service\//],
  ["sameness-group", /^health\/service\//],
  ["sg", /^health\/service\//],
  ["filter", /^agent\/members/],
  ["segment", /^agent\/members/],
  ["hash", /^agent\/service\//],
]);

/**
 * Returns only the parameters that `route` uses, so that an ignored one cannot affect the code that
 * routes share. A write ignores no parameter, because a misspelled `cas` would overwrite data.
 * @throws Problem
 */
export function queryOf({ method, path, parameters = [] }: Route, queryString: string): Query {
  if (queryString === "") return new Query();
  const given = new Query(queryString);
  const isRead = method === "GET";
  normalizeDatacenter(given, path);
  if (isRead) normalizeRead(given, path);
  const query = new Query();
  for (const [name, value] of given) {
    const isNeutral =
      value === NEUTRAL_VALUES.get(name) || (value === "" && (isRead || NEUTRAL_VALUES.has(name)));
    if (COMMON.includes(name) || parameters.includes(name)) query.append(name, value);
    else if (!isNeutral && (!isRead || UNSUPPORTED_IN_READS.get(name)?.test(path)))
      throw unsupported(`The parameter ${JSON.stringify(name.slice(0, 64))}`);
  }
  if (query.has("consistent") && query.isStale)
    throw httpError(
      400,
      "Cannot specify ?stale or ?cached with ?consistent, conflicting semantics.",
    );
  return query;
}

/** `datacenter` is an alias of `dc`. An agent route always acts on the local data center. */
function normalizeDatacenter(query: Query, path: string): void {
  if (query.get("datacenter")) query.set("dc", query.get("datacenter")!);
  query.delete("datacenter");
  if (path.startsWith("agent/")) query.delete("dc");
}

function normalizeRead(query: Query, path: string): void {
  const isAgentRoute = path.startsWith("agent/");
  if (query.has("seperator") && !query.has("separator"))
    query.set("separator", query.get("seperator")!);
  // A linearizable read meets any `max_stale`. Consul's agent routes accept any combination of modes.
  if (isAgentRoute ? query.has("consistent") : query.maxStaleMs > 0)
    for (const name of ["stale", "cached"]) query.delete(name);
}
