/** Finds the route for a method and a path. */

import { badRequest, Problem } from "../problems.ts";
import { takesBodyParameters, withBodyParameters } from "./body-parameters.ts";
import { bytes, type Parameters, parseQuery, percentDecode, type Query } from "./parameters.ts";
import type { ApiRequest, Route } from "./route.ts";

export interface Match {
  readonly route: Route;
  /** The variables that are in the path. */
  readonly variables: readonly Buffer[];
  /** The parameters that are in the URL. */
  readonly query: Query<Parameters>;
  /** Whether the request's body must be read and passed to `bind`. */
  readonly readsBody: boolean;
  /** Combines the URL with the parameters in the body. @throws Problem BadRequest */
  bind(body: Buffer): Arguments;
}

type Arguments = Pick<ApiRequest, "variables" | "query" | "queryString">;

/** The path variable that may be given as a query parameter instead. */
const replaceableVariable = ({ path }: Route): string | undefined =>
  /\{(key|name)\+}$/.exec(path)?.[1];

/**
 * Returns the variant of a route that takes its path variable as a query parameter, or null if the
 * route has no such variant. Some keys can only be passed as a query parameter, because clients and
 * proxies rewrite `.` and `..` in a path.
 */
export function queryVariant(route: Route): Route | null {
  const variable = replaceableVariable(route);
  if (variable === undefined) return null;
  return {
    ...route,
    id: `${route.id}ByQuery`,
    path: route.path.replace(`/{${variable}+}`, ""),
    query: { [variable]: bytes(`The ${variable}. Required.`), ...route.query },
  };
}

interface Entry {
  readonly route: Route;
  readonly pattern: RegExp;
  /** The query parameter that replaces the path variable. */
  readonly targetParameter: string | undefined;
}

const patternOf = ({ path }: Route): string =>
  path
    .replaceAll(".", "\\.")
    .replaceAll(/\{\w+}/g, "([^/]+)")
    .replace(/\{\w+\+}$/, "(.+)");

export class Router {
  readonly #entries: readonly Entry[];

  constructor(routes: readonly Route[]) {
    this.#entries = routes.flatMap((route) => {
      const variant = queryVariant(route);
      const pattern = RegExp(`^${patternOf(route)}$`, "s");
      const entry = { route, pattern, targetParameter: undefined };
      if (variant === null) return [entry];
      const targetParameter = replaceableVariable(route);
      return [
        entry,
        { route: variant, pattern: RegExp(`^${patternOf(variant)}/?$`), targetParameter },
      ];
    });
  }

  /** @param path - below the API prefix, not yet percent-decoded. @throws Problem */
  match(method: string, path: string, queryString: string): Match {
    const wanted = method === "HEAD" ? "GET" : method;
    for (const { route, pattern, targetParameter } of this.#entries) {
      const found = route.method === wanted ? pattern.exec(path) : null;
      if (found === null) continue;
      const query = parseQuery(route.query, queryString);
      const variables = found.slice(1).map(percentDecode);
      const takesParameters = takesBodyParameters(route);
      const bind = (body: Buffer): Arguments => {
        const bound = { variables, query, queryString };
        if (body.length > 0 && takesParameters) {
          bound.queryString = withBodyParameters(route, queryString, body);
          bound.query = parseQuery(route.query, bound.queryString);
        }
        if (targetParameter !== undefined)
          bound.variables = [...variables, requireTarget(route, bound.query, targetParameter)];
        return bound;
      };
      const readsBody = takesParameters || route.body !== undefined;
      return { route, variables, query, readsBody, bind };
    }
    const allowed = this.methodsOf(path);
    if (allowed.length === 0) throw new Problem("RouteNotFound");
    throw new Problem("MethodNotAllowed", undefined, { headers: { Allow: allowed.join(", ") } });
  }

  methodsOf(path: string): string[] {
    const methods = this.#entries
      .filter(({ pattern }) => pattern.test(path))
      .map(({ route }) => route.method);
    return [
      ...new Set(methods.flatMap((method) => (method === "GET" ? [method, "HEAD"] : [method]))),
    ];
  }
}

function requireTarget({ path }: Route, query: Query<Parameters>, name: string): Buffer {
  const target = query[name] as Buffer | undefined;
  if (target?.length) return target;
  throw badRequest(`the ${name} is missing or empty; use ${path}/{${name}} or ${path}?${name}=`);
}
