/** The last hour of every member, with one line per member. */

import { call } from "../../api/client.ts";
import { useResource } from "../../api/hooks.ts";
import { formatBytes, formatNumber } from "../../text/format.ts";
import { SafeText } from "../../ui/safe-text.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Chart } from "./chart.tsx";
import { milliseconds } from "./charts.tsx";

const REFRESH_MS = 10_000;

const rate = { description: "Per second", format: formatNumber, minTop: 4 };
const latency = { description: "99th percentile", format: milliseconds, minTop: 4 };
const size = { description: "Database file", format: formatBytes, minTop: 4096, isBytes: true };
const CHARTS = [
  { field: "readsPerSecond", title: "Reads", ...rate },
  { field: "writesPerSecond", title: "Writes", ...rate },
  { field: "readP99Ms", title: "Read latency", ...latency },
  { field: "writeP99Ms", title: "Write latency", ...latency },
  { field: "diskSyncP99Ms", title: "Disk sync", ...latency },
  { field: "dbSize", title: "Space", ...size },
] as const;

type Sample = { readonly [field in (typeof CHARTS)[number]["field"]]: number | null };

interface History {
  readonly intervalSeconds: number;
  readonly members: readonly { id: string; name: string; samples: readonly (Sample | null)[] }[];
}

async function readHistory(signal: AbortSignal) {
  const history = await call<History>("GET", "stats/history", { signal, retries: false });
  const all = history.members
    .map((member) => ({ ...member, name: member.name || member.id }))
    .sort((a, b) => a.name.localeCompare(b.name));
  const members = all.filter(({ samples }) => samples.some((sample) => sample !== null));
  const now = Date.now() / 1000;
  const rows = (members[0]?.samples ?? []).map((_, slot, { length }) => ({
    time: now - (length - 1 - slot) * history.intervalSeconds,
    values: members.map(({ samples }) => samples[slot]),
  }));
  // Omit the time before the first sample, so that a new cluster's lines fill the charts.
  const first = rows.findIndex(({ values }) => values.some((sample) => sample !== null));
  const missing = all.filter((member) => !members.includes(member)).map(({ name }) => name);
  return { members, missing, samples: rows.slice(first) };
}

export function HistoryCharts() {
  const history = useResource(readHistory, [], { refreshMs: REFRESH_MS });
  return (
    <Loaded resource={history}>
      {({ members, missing, samples }) => (
        <>
          {missing.length > 0 && (
            <p class="muted small">
              No history from <SafeText text={missing.join(", ")} />. Only running Kvorum members
              with the plain API record one.
            </p>
          )}
          <div key={members.map(({ id }) => id).join()} class="overview-charts">
            {CHARTS.map(({ field, ...chart }) => (
              <Chart<readonly (Sample | null | undefined)[]>
                key={field}
                {...chart}
                samples={samples}
                lines={members.map(({ name }, index) => ({
                  label: name,
                  value: (values) => values[index]?.[field] ?? null,
                }))}
              />
            ))}
          </div>
        </>
      )}
    </Loaded>
  );
}
