/** /stats and /stats/history: the metrics behind the console's charts, as JSON. */

import { accessOf, jsonReply, jsonResponse, route, schema } from "@kvorum/feature-kit";
import { readStats } from "../data/stats.ts";
import { CLUSTER_HISTORY, SAMPLE_FIELDS } from "../data/stats-history.ts";
import { HISTORY_INTERVAL_MS } from "../limits.ts";

const number = { type: "number" };
const durations = schema.object({
  seconds: number,
  bounds: schema.array(number),
  counts: schema.array(schema.integer),
});

export const getStats = route({
  id: "getStats",
  method: "GET",
  path: "/stats",
  summary: "Report this member's request, disk and space counters",
  isEssential: true,
  query: {},
  responses: {
    200: jsonResponse(
      "Totals since startup. `counts` has one element for each upper bound in seconds, and one for longer durations. `timeMs` is monotonic",
      schema.object({
        timeMs: number,
        reads: durations,
        writes: durations,
        diskSyncs: durations,
        keys: schema.integer,
        watchers: schema.integer,
        dbSize: schema.integer,
        dbSizeInUse: schema.integer,
      }),
    ),
  },
  audit: () => ({ verb: "read" }),
  async handle({ calls }) {
    await accessOf(calls);
    return jsonReply(200, readStats(calls.host));
  },
});

export const getStatsHistory = route({
  id: "getStatsHistory",
  method: "GET",
  path: "/stats/history",
  summary: "Report the last hour of every member's request rates, latencies and size",
  isEssential: true,
  query: {},
  responses: {
    200: jsonResponse(
      "`samples` has one element for each interval, and the last is the present. A sample is null if the member has not reported that interval",
      schema.object({
        intervalSeconds: number,
        members: schema.array(
          schema.object({
            id: schema.string,
            name: schema.string,
            samples: schema.array(
              schema.nullable(
                schema.object(
                  Object.fromEntries(SAMPLE_FIELDS.map((name) => [name, schema.nullable(number)])),
                ),
              ),
            ),
          }),
        ),
      }),
    ),
  },
  audit: () => ({ verb: "read" }),
  async handle({ calls, output }) {
    await accessOf(calls);
    const { host } = calls;
    const reports = await output.budget.withRemoteSlot(() => {
      calls.throwIfCanceled();
      return host.clusterStatus();
    });
    const members = host.provided(CLUSTER_HISTORY)[0]!.update(reports, host.clock.monotonicMs());
    return jsonReply(200, { intervalSeconds: HISTORY_INTERVAL_MS / 1000, members });
  },
});
