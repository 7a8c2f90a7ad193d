/** Serves the usage report to `kvorum top`, doctor and the console. */

import { bytesToUtf8, latin1ToBytes } from "@kvorum/base";
import {
  addApiFeature,
  CALLERS_CALL,
  type CallersReport,
  jsonReply,
  jsonResponse,
  route,
  schema,
} from "@kvorum/feature-kit";
import { NO_LIMITS } from "./policy/policy.ts";
import type { Enforcement } from "./requests/enforcement.ts";

const { array, boolean, integer, nullable, object, string } = schema;

const REPORT_SCHEMA = object({
  member: string,
  mode: { enum: ["enforce", "warn", "off"] },
  fileError: nullable(string),
  warnings: array(string),
  callers: array(
    object({
      kind: { enum: ["user", "address", "other"] },
      name: string,
      requestsPerSecond: { type: "number" },
      readsPerSecond: { type: "number" },
      writesPerSecond: { type: "number" },
      delayedPerSecond: { type: "number" },
      receivedBytesPerSecond: integer,
      sentBytesPerSecond: integer,
      requests: integer,
      receivedBytes: integer,
      sentBytes: integer,
      watches: integer,
      leases: integer,
      delayed: integer,
      delayedBy: nullable(string),
      exceeded: integer,
      lastLimit: nullable(string),
    }),
  ),
  prefixes: array(
    object({
      prefix: string,
      isCounted: boolean,
      keys: integer,
      bytes: integer,
      maxKeys: nullable(integer),
      maxBytes: nullable(integer),
      maxValueBytes: nullable(integer),
    }),
  ),
});

const orNull = (limit: number): number | null => (limit === Infinity ? null : Math.floor(limit));

function reportOf({ host, policy, fileError, callers, quotas }: Enforcement): CallersReport {
  return {
    member: host.config.name,
    mode: policy === NO_LIMITS ? "off" : policy.mode,
    fileError,
    warnings:
      host.failure === null ? policy.warnings : [...policy.warnings, `quotas: ${host.failure}`],
    callers: callers.report(),
    prefixes: quotas.counters.all().map(({ prefix, scanFrom, keys, bytes, rule }) => ({
      prefix: bytesToUtf8(latin1ToBytes(prefix)),
      isCounted: scanFrom === null,
      keys,
      bytes,
      maxKeys: orNull(rule["max-keys"]),
      maxBytes: orNull(rule["max-bytes"]),
      maxValueBytes: orNull(rule["max-value-bytes"]),
    })),
  };
}

export function serveReport(state: Enforcement): void {
  state.host.serveAdminCall(CALLERS_CALL, () => reportOf(state));
  const getCallers = route({
    id: "getCallers",
    method: "GET",
    path: "/callers",
    summary: "Report this member's busiest callers, and the use of each prefix quota",
    needsRoot: true,
    query: {},
    responses: { 200: jsonResponse("Rates are averages of the last few seconds", REPORT_SCHEMA) },
    audit: () => ({ verb: "read" }),
    handle: () => jsonReply(200, reportOf(state)),
  });
  addApiFeature(state.host, { name: "callers", routes: [getCallers] });
}
