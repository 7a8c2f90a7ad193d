/** Lets other extensions add routes to the plain API. See packages/features/kit/README.md. */

import { type ExtensionHost, SharedKey } from "@kvorum/server/extension";
import { Problem, type ProblemType } from "../problems.ts";
import type { JsonSchema } from "./parameters.ts";
import type { Route } from "./route.ts";

export interface ApiFeature {
  /** Listed in the `features` of `GET /me`. */
  readonly name: string;
  readonly routes: readonly Route[];
  /** The OpenAPI schemas that the routes name with `ref`. */
  readonly schemas?: { readonly [name: string]: JsonSchema };
  /** The feature's own problem types, for `GET /problems/{code}`. */
  readonly problems?: readonly ProblemType[];
}

const API_FEATURE = new SharedKey<ApiFeature>("plain API feature");

/**
 * Adds a feature to the plain API. Call this from the extension's `start`. It has no effect if the
 * plain API is disabled.
 */
export function addApiFeature(
  host: Pick<ExtensionHost, "provide" | "failure">,
  feature: ApiFeature,
): void {
  const routes = feature.routes.map(
    (route): Route => ({
      ...route,
      handle(request) {
        if (host.failure !== null) throw new Problem("Unavailable", host.failure);
        return route.handle(request);
      },
    }),
  );
  host.provide(API_FEATURE, { ...feature, routes });
}

export function featuresOf(host: Pick<ExtensionHost, "provided">): readonly ApiFeature[] {
  return host.provided(API_FEATURE);
}
