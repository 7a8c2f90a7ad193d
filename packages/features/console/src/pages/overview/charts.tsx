import { formatBytes, formatNumber } from "../../text/format.ts";
import { Chart } from "./chart.tsx";
import type { Sample } from "./samples.ts";

export const milliseconds = (ms: number): string =>
  ms >= 1000 ? `${formatNumber(ms / 1000)} s` : `${Number(ms.toPrecision(ms < 100 ? 2 : 3))} ms`;

export function Charts({ samples }: { samples: readonly Sample[] }) {
  return (
    <div class="overview-charts">
      <Chart
        title="Requests"
        description="Per second"
        samples={samples}
        format={formatNumber}
        minTop={4}
        lines={[
          { label: "Reads", value: ({ reads }) => reads.perSecond },
          { label: "Writes", value: ({ writes }) => writes.perSecond },
        ]}
      />
      <Chart
        title="Latency"
        description="99th percentile"
        samples={samples}
        format={milliseconds}
        minTop={4}
        lines={[
          { label: "Reads", value: ({ reads }) => reads.p99 },
          { label: "Writes", value: ({ writes }) => writes.p99 },
        ]}
      />
      <Chart
        title="Disk sync"
        description="Write-ahead log"
        samples={samples}
        format={milliseconds}
        minTop={4}
        lines={[
          { label: "Mean", value: ({ diskSyncs }) => diskSyncs.mean },
          { label: "99th percentile", value: ({ diskSyncs }) => diskSyncs.p99 },
        ]}
      />
      <Chart
        title="Space"
        description="Database file"
        samples={samples}
        format={formatBytes}
        minTop={4096}
        isBytes
        lines={[
          { label: "In use", value: ({ dbSizeInUse }) => dbSizeInUse },
          { label: "Allocated", value: ({ dbSize }) => dbSize },
        ]}
      />
    </div>
  );
}
