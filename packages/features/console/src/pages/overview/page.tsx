import "./overview.css";
import { signal } from "@preact/signals";
import { Download, Plus, Scissors, Shrink } from "lucide";
import { call } from "../../api/client.ts";
import { useResource } from "../../api/hooks.ts";
import { canAdminister, me } from "../../api/session.ts";
import { useCommands } from "../../navigation/commands.ts";
import { route, setParams } from "../../navigation/router.ts";
import { formatBytes, formatCount, formatNumber } from "../../text/format.ts";
import { Button } from "../../ui/button.tsx";
import { Card, PageHeader, Stat } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { ErrorState, Loaded } from "../../ui/states.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { BackupState } from "./backup-state.tsx";
import { Charts } from "./charts.tsx";
import {
  type Cluster,
  failureTolerance,
  healthOf,
  isStalled,
  type Member,
  nameOf,
  quorumOf,
} from "./cluster.ts";
import { CLUSTER_REFRESH_MS, type ClusterView, readCluster } from "./cluster-dialog.ts";
import { Findings } from "./findings.tsx";
import { HistoryCharts } from "./history-charts.tsx";
import { compact, defragment, downloadSnapshot } from "./maintenance.tsx";
import { Members } from "./members.tsx";
import { addMember } from "./membership.tsx";
import { addSample, type Sample, type Stats } from "./samples.ts";
import { Warnings } from "./warnings.tsx";

const STATS_REFRESH_MS = 1000;
const PERIODS = [
  { id: "hour", title: "Last hour" },
  { id: "live", title: "Live" },
] as const;

/**
 * The samples are stored outside the component, so that the charts keep their data when the user
 * visits another page.
 */
const samples = signal<readonly Sample[]>([]);
let lastStats: Stats | null = null;

async function readStats(signal: AbortSignal): Promise<Stats> {
  const after = await call<Stats>("GET", "stats", { signal, retries: false });
  if (lastStats !== null) {
    samples.value = addSample(samples.peek(), { before: lastStats, after }, Date.now() / 1000);
  }
  lastStats = after;
  return after;
}

export function Page() {
  const report = useResource(readCluster, [], { refreshMs: CLUSTER_REFRESH_MS });
  const stats = useResource(readStats, [], { refreshMs: STATS_REFRESH_MS });
  const view = report.data && { cluster: report.data, reload: report.reload };
  const isLive = route.value.params["period"] === "live";
  const commands = view ? commandsOf(view) : [];
  useCommands(commands);
  return (
    <>
      <PageHeader
        title="Overview"
        description={
          view && (
            <>
              Cluster <span class="mono">{view.cluster.cluster}</span>
            </>
          )
        }
        actions={commands
          .filter(({ button }) => button)
          .map(({ button, icon, run }) => (
            <Button key={button} icon={icon} onClick={run}>
              {button}
            </Button>
          ))}
      />
      <Loaded resource={report}>
        {(cluster) => {
          const local = cluster.members.find(({ id }) => id === cluster.member);
          const add = canAdminister() && (
            <Button icon={Plus} onClick={() => addMember(view!)}>
              Add member
            </Button>
          );
          return (
            <>
              <Warnings {...view!} />
              <Figures cluster={cluster} local={local} stats={stats.data} />
              {me().isRoot && me().features.includes("doctor") && (
                <Findings state={healthOf(cluster)[0]} />
              )}
              <Card title="Members" description={describeQuorum(cluster)} actions={add}>
                <Members {...view!} />
              </Card>
              <div class="overview-section row">
                <div class="grow">
                  <h2>Activity</h2>
                  <p class="muted">
                    {isLive ? (
                      <>
                        Every second of <SafeText text={local ? nameOf(local) : cluster.member} />,
                        for up to five minutes.
                      </>
                    ) : (
                      "All members, for up to an hour."
                    )}
                  </p>
                </div>
                <Tabs
                  label="Period"
                  isSegmented
                  tabs={PERIODS}
                  selected={isLive ? "live" : "hour"}
                  onSelect={(id) => setParams({ period: id === "live" ? id : undefined })}
                />
              </div>
              <ErrorState error={stats.error} />
              {isLive ? <Charts samples={samples.value} /> : <HistoryCharts />}
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function commandsOf(view: ClusterView) {
  const changes = [
    { title: "Compact history", button: "Compact", icon: Scissors, run: () => compact(view) },
    {
      title: "Defragment all members",
      button: "Defragment",
      icon: Shrink,
      run: () => defragment(view),
    },
    { title: "Add a member", button: "", icon: Plus, run: () => addMember(view) },
  ];
  const snapshot = {
    title: "Download a snapshot",
    button: "Snapshot",
    icon: Download,
    run: () => downloadSnapshot(view),
  };
  return [...(canAdminister() ? changes : []), ...(me().isRoot ? [snapshot] : [])];
}

function describeQuorum({ members }: Cluster): string {
  const voters = members.filter(({ isLearner }) => !isLearner).length;
  return `A quorum is ${quorumOf(voters)} of ${formatCount(voters, "voter")}.`;
}

function Figures(props: { cluster: Cluster; local: Member | undefined; stats: Stats | undefined }) {
  const { cluster, stats } = props;
  const status = props.local?.status;
  const [health, tone] = healthOf(cluster);
  const tolerance = failureTolerance(cluster.members);
  return (
    <div class="stats">
      <Stat
        label="Status"
        value={
          <span class={`overview-health tone-${tone}`}>
            <span class="dot" />
            {health}
          </span>
        }
        hint={
          tolerance < 0
            ? `Too few voters are ${cluster.members.some(isStalled) ? "healthy" : "reachable"}`
            : `Tolerates ${tolerance === 0 ? "no failure" : formatCount(tolerance, "failure")}`
        }
      />
      <Stat
        label="Keys"
        value={stats ? formatNumber(stats.keys) : "–"}
        hint={stats && `${formatCount(stats.watchers, "local watcher")}`}
      />
      <Stat
        label="Revision"
        value={formatNumber(cluster.revision)}
        hint={
          cluster.compactedAt > 0
            ? `History starts at ${formatNumber(cluster.compactedAt)}`
            : "Never compacted"
        }
      />
      <Stat
        label="Database"
        value={status ? formatBytes(status.dbSize) : "–"}
        hint={status?.quota ? `of a ${formatBytes(status.quota)} quota` : "No quota"}
      />
      {me().isRoot && <BackupState />}
    </div>
  );
}
