/** The state and the recent actions of automatic maintenance on each member. */

import { History, Wrench } from "lucide";
import { usePolled } from "../../api/hooks.ts";
import { me } from "../../api/session.ts";
import { formatBytes } from "../../text/format.ts";
import { Badge, type Tone } from "../../ui/badge.tsx";
import { FileKeys } from "../../ui/file-keys.tsx";
import { Card, Meter, PageHeader } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded, Notice } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";

interface Member {
  readonly id: string;
  readonly name: string;
  readonly state: "reported" | "unsupported" | "unreachable";
  readonly space: {
    readonly dbSize: number;
    readonly dbSizeInUse: number;
    readonly quota: number | null;
  } | null;
  readonly maintenance: {
    readonly autoDefrag: boolean;
    readonly autoSpaceRecovery: boolean;
    readonly activity: string;
    readonly remedy: string | null;
    readonly recent: readonly { action: string; time: string; succeeded: boolean }[];
  } | null;
}

const REFRESH_MS = 2000;

const STATES: { readonly [state: string]: readonly [label: string, tone: Tone] } = {
  idle: ["Idle", "success"],
  queued: ["Waiting to defragment", "accent"],
  compact: ["Compacting", "accent"],
  defragment: ["Defragmenting", "accent"],
  disarm: ["Disarming the alarm", "accent"],
  blocked: ["Blocked", "warning"],
  reported: ["Off", "neutral"],
  unsupported: ["Not supported", "neutral"],
  unreachable: ["Unreachable", "danger"],
};

const ACTIONS: { readonly [action: string]: string } = {
  compact: "Compact history",
  defragment: "Defragment",
  disarm: "Disarm NOSPACE",
};

export function Page() {
  return (
    <>
      <PageHeader
        title="Maintenance"
        description="Automatic defragmentation and recovery from a full quota."
      />
      {me().features.includes("maintenance") ? (
        <Status />
      ) : (
        <Card>
          <EmptyState icon={Wrench} title="Automatic maintenance is off on this member">
            Start each member with <code>--auto-defrag --auto-space-recovery</code>.
            <FileKeys lines={["auto-defrag: true", "auto-space-recovery: true"]} />
          </EmptyState>
        </Card>
      )}
    </>
  );
}

function Status() {
  const report = usePolled<{ members: Member[] }>("maintenance", {}, REFRESH_MS);
  return (
    <Loaded resource={report}>
      {({ members }) => {
        const sorted = members.toSorted((a, b) => nameOf(a).localeCompare(nameOf(b)));
        return (
          <>
            <Blockers members={sorted} />
            <Members members={sorted} />
            <RecentActions members={sorted} />
          </>
        );
      }}
    </Loaded>
  );
}

const nameOf = ({ id, name }: Member): string => name || id;

/** Members are often blocked for the same reason, so each reason appears once. */
function Blockers({ members }: { members: readonly Member[] }) {
  const remedies = new Set(members.flatMap(({ maintenance }) => maintenance?.remedy ?? []));
  return (
    <>
      {[...remedies].map((remedy) => {
        const names = members
          .filter(({ maintenance }) => maintenance?.remedy === remedy)
          .map(nameOf);
        const title = <SafeText text={`Blocked on ${names.join(", ")}`} />;
        return (
          <Notice key={remedy} tone="warning" title={title}>
            {remedy}
          </Notice>
        );
      })}
    </>
  );
}

function Members({ members }: { members: readonly Member[] }) {
  return (
    <Card title="Members">
      <Table
        label="Members"
        isStacked
        rows={members}
        rowKey={({ id }) => id}
        columns={[
          { header: "Member", cell: (member) => <SafeText text={nameOf(member)} /> },
          { header: "State", cell: (member) => <StateBadge member={member} /> },
          { header: "Enabled", cell: modesOf },
          { header: "In use", cell: ({ space }) => (space ? formatBytes(space.dbSizeInUse) : "–") },
          { header: "File size", cell: ({ space }) => (space ? <FileSize {...space} /> : "–") },
        ]}
      />
    </Card>
  );
}

function StateBadge({ member }: { member: Member }) {
  const state = member.maintenance?.activity ?? member.state;
  const [label, tone] = STATES[state] ?? [state, "neutral"];
  return (
    <Badge tone={tone} hasDot>
      {label}
    </Badge>
  );
}

function modesOf({ maintenance }: Member): string {
  const modes = [
    maintenance?.autoDefrag && "Defragmentation",
    maintenance?.autoSpaceRecovery && "Space recovery",
  ];
  return modes.filter(Boolean).join(", ") || "–";
}

function FileSize({ dbSize, quota }: NonNullable<Member["space"]>) {
  if (quota === null) return <>{formatBytes(dbSize)}</>;
  const fraction = dbSize / quota;
  return (
    <>
      {formatBytes(dbSize)} <span class="muted">of {formatBytes(quota)}</span>
      <Meter fraction={fraction} tone={fraction < 0.8 ? "accent" : "warning"} />
    </>
  );
}

function RecentActions({ members }: { members: readonly Member[] }) {
  const rows = members
    .flatMap((member) => (member.maintenance?.recent ?? []).map((past) => ({ ...past, member })))
    .sort((a, b) => b.time.localeCompare(a.time));
  return (
    <Card
      title="Recent actions"
      description="The last ten actions of each member since it started."
    >
      <Table
        label="Recent actions"
        isStacked
        rows={rows}
        rowKey={({ action, member, time }) => `${member.id} ${time} ${action}`}
        columns={[
          {
            header: "Time",
            cell: ({ time }) => <time dateTime={time}>{new Date(time).toLocaleString()}</time>,
          },
          { header: "Member", cell: ({ member }) => <SafeText text={nameOf(member)} /> },
          { header: "Action", cell: ({ action }) => ACTIONS[action] ?? action },
          {
            header: "Result",
            cell: ({ succeeded }) => (
              <Badge tone={succeeded ? "success" : "danger"}>
                {succeeded ? "Succeeded" : "Failed"}
              </Badge>
            ),
          },
        ]}
        empty={
          <EmptyState icon={History} title="No actions yet">
            Members act when their files are fragmented or approach the quota.
          </EmptyState>
        }
      />
    </Card>
  );
}
