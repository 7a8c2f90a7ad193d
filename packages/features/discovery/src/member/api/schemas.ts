/** The OpenAPI schemas and problem types of the catalog routes. */

import {
  HEALTH_STATES,
  HTTP_METHODS,
  MAX_CHECKS,
  MAX_INTERVAL_MS,
  MAX_TAGS,
  MAX_THRESHOLD,
  MAX_TIMEOUT_MS,
  MAX_TTL_SECONDS,
  MAX_WEIGHT,
  MIN_INTERVAL_MS,
} from "@kvorum/catalog";
import type { JsonSchema, ProblemType } from "@kvorum/feature-kit";
import { schema } from "@kvorum/feature-kit";

const { array, boolean, integer, nullable, object, strictObject, string } = schema;

export const textMap: JsonSchema = { type: "object", additionalProperties: string };
const state = { enum: HEALTH_STATES };
const drain = nullable(object({ reason: string, sinceMs: integer }));
const status = { id: string, state, reason: string, sinceMs: integer };
const between = (minimum: number, maximum: number) => ({ type: "integer", minimum, maximum });

const anyCheck = {
  id: string,
  name: string,
  notes: string,
  initialState: state,
  deregisterAfterMs: integer,
};
const probed = {
  ...anyCheck,
  intervalMs: between(MIN_INTERVAL_MS, MAX_INTERVAL_MS),
  timeoutMs: between(1, MAX_TIMEOUT_MS),
  failuresBeforeCritical: between(1, MAX_THRESHOLD),
  successesBeforePassing: between(1, MAX_THRESHOLD),
  failuresBeforeWarning: between(0, MAX_THRESHOLD),
  retryIntervalMs: between(MIN_INTERVAL_MS, MAX_INTERVAL_MS),
};
const overTls = { ...probed, tlsSkipVerify: boolean, tlsServerName: string };

export const schemas = {
  ServiceCheck: {
    oneOf: [
      strictObject(
        { type: { const: "http" }, url: string },
        {
          ...overTls,
          method: { enum: HTTP_METHODS },
          headers: textMap,
          body: string,
          followsRedirects: boolean,
        },
      ),
      strictObject({ type: { const: "tcp" } }, { ...probed, address: string }),
      strictObject(
        { type: { const: "grpc" } },
        { ...overTls, address: string, service: string, tls: boolean },
      ),
      strictObject({ type: { const: "ttl" }, ttlSeconds: between(1, MAX_TTL_SECONDS) }, anyCheck),
      strictObject({ type: { const: "static" } }, { ...anyCheck, reason: string }),
    ],
  },
  ServiceDefinition: strictObject(
    { address: string },
    {
      weight: between(0, MAX_WEIGHT),
      warningWeight: between(0, MAX_WEIGHT),
      tags: { ...array(string), maxItems: MAX_TAGS },
      metadata: textMap,
      node: string,
      checks: { ...array(schema.ref("ServiceCheck")), maxItems: MAX_CHECKS },
      deregisterAfterMs: integer,
      needsAgent: boolean,
      ignoresFlapping: boolean,
      extra: { type: "object" },
    },
  ),
  Service: object({
    name: string,
    instances: integer,
    listed: integer,
    passing: integer,
    warning: integer,
    critical: integer,
    drained: integer,
    tags: array(string),
    reason: string,
  }),
  ServiceInstance: object({
    service: string,
    id: string,
    datacenter: string,
    address: string,
    weight: integer,
    tags: array(string),
    metadata: textMap,
    node: string,
    listed: boolean,
    state,
    drain,
    reasons: array(string),
    hasDefinition: boolean,
    checks: array(object({ ...status, type: string, name: string, target: string })),
    checker: nullable(string),
  }),
  Node: object({
    name: string,
    address: string,
    metadata: textMap,
    hasAgent: boolean,
    state,
    checks: array(object(status)),
    drain,
    instances: integer,
  }),
};

// biome-ignore format: one line per problem
export const problems = {
  NotFound: { code: "NotInCatalog", status: 404, title: "Not in the service catalog", advice: "The instance, check, drained node or data center does not exist." },
  NoChecker: { code: "NoChecker", status: 409, title: "No member runs these checks", advice: "Start a member with --enable-catalog. HTTP, TCP and gRPC checks also need --health-check-allow." },
  Conflict: { code: "CatalogConflict", status: 409, title: "Instance is being changed concurrently", advice: "Retry the request." },
  Full: { code: "CatalogFull", status: 507, title: "The service catalog is full", advice: "Deregister instances, or give the members more memory." },
} satisfies Record<string, ProblemType>;
