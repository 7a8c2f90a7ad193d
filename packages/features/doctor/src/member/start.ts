import {
  addApiFeature,
  jsonReply,
  jsonResponse,
  Problem,
  parameter,
  route,
  scanUsage,
  schema,
  USAGE_CALL,
  USAGE_LIMITS,
  type Usage,
} from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import { statusSection } from "./status-section.ts";

const DEFAULT_WINDOW_MS = 5000;
/**
 * Maximum number of concurrent scans. Further requests are rejected, because each scan reads the
 * whole store.
 */
const MAX_SCANS = 2;
/**
 * Maximum number of concurrent doctor runs. Further requests are rejected, because each run watches
 * all keys and queries every member.
 */
const MAX_DOCTOR_RUNS = 4;

const oneOf = (...values: string[]) => ({ type: "string", enum: values });
const DIAGNOSIS_SCHEMA = schema.object({
  status: oneOf("ok", "warning", "critical", "unreachable"),
  findings: schema.array(
    schema.object({
      check: schema.string,
      severity: oneOf("warning", "critical"),
      summary: schema.string,
      evidence: schema.string,
      cause: schema.string,
      advice: schema.string,
      commands: schema.array(schema.string),
    }),
  ),
  checks: schema.array(
    schema.object({
      id: schema.string,
      title: schema.string,
      status: oneOf("ok", "warning", "critical", "not checked"),
      skipped: schema.array(schema.string),
    }),
  ),
});

export function start(host: ExtensionHost): void {
  host.publishStatus(statusSection(host));
  serveUsage(host);
  let runs = 0;
  const doctor = route({
    id: "runDoctor",
    method: "GET",
    path: "/doctor",
    summary: "Observe the cluster for a few seconds and report its problems",
    needsRoot: true,
    query: {
      window: parameter.duration("How long to observe. Default 5s, at least 1s.", {
        minMs: 1,
        maxMs: 60_000,
      }),
    },
    responses: {
      200: jsonResponse("The findings, and the result of each check.", DIAGNOSIS_SCHEMA),
    },
    isLongLived: () => true,
    async handle({ calls, exchange, query }) {
      if (runs === MAX_DOCTOR_RUNS) {
        throw new Problem("TooManyRequests", `${runs} other doctor runs are in progress`);
      }
      const stop = new AbortController();
      exchange.onGone(() => stop.abort());
      runs++;
      try {
        const windowMs = Math.max(1000, query.window ?? DEFAULT_WINDOW_MS);
        const { runDoctor } = await import("./run-doctor.ts");
        const diagnosis = await runDoctor(calls, { windowMs, stop });
        calls.throwIfCanceled();
        return jsonReply(200, diagnosis);
      } finally {
        runs--;
      }
    },
  });
  addApiFeature(host, { name: "doctor", routes: [doctor] });
}

function serveUsage(host: ExtensionHost): void {
  let scans = 0;
  host.serveAdminCall(USAGE_CALL, async (request): Promise<Usage> => {
    const [depth, top] = (["depth", "top"] as const).map((name) => {
      const value = (request as Record<string, unknown> | null)?.[name];
      if (
        typeof value === "number" &&
        Number.isInteger(value) &&
        value >= 1 &&
        value <= USAGE_LIMITS[name]
      ) {
        return value;
      }
      throw new Error(`${name} must be an integer from 1 to ${USAGE_LIMITS[name]}`);
    }) as [number, number];
    if (scans === MAX_SCANS) throw new Error("other usage scans are running; retry later");
    scans++;
    try {
      return await scanUsage(host, { depth, top });
    } finally {
      scans--;
    }
  });
}
