/** The busiest callers of this member, and the use of each prefix quota. */

import type { CallersReport, CallerUsage } from "@kvorum/feature-kit";
import { Activity } from "lucide";
import { usePolled } from "../../api/hooks.ts";
import { me } from "../../api/session.ts";
import { formatBytes } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { FileKeys } from "../../ui/file-keys.tsx";
import { Card, Meter, PageHeader } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded, Notice } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";

const REFRESH_MS = 2000;

const formatCount = (count: number): string => count.toLocaleString();

export function Page() {
  return (
    <>
      <PageHeader
        title="Callers"
        description="Who loads this member, and which limits they reach."
      />
      {me().features.includes("callers") ? (
        <Usage />
      ) : (
        <Card>
          <EmptyState icon={Activity} title="Usage tracking is off on this member">
            Start each member with <code>--usage-tracking</code>.
            <FileKeys lines={["usage-tracking: true"]} />
          </EmptyState>
        </Card>
      )}
    </>
  );
}

function Usage() {
  const report = usePolled<CallersReport>("callers", {}, REFRESH_MS);
  return (
    <Loaded resource={report}>
      {({ mode, fileError, warnings, callers, prefixes }) => (
        <>
          {fileError !== null && (
            <Notice tone="warning" title="The limits file is invalid, so the previous limits apply">
              <SafeText text={fileError} />
            </Notice>
          )}
          {warnings.map((warning) => (
            <Notice key={warning} tone="warning" title="A rule may never apply">
              <SafeText text={warning} />
            </Notice>
          ))}
          {mode === "warn" && (
            <Notice tone="warning" title="The limits are not enforced">
              Requests over a limit are counted and logged. Set <code>mode: enforce</code> to reject
              them.
            </Notice>
          )}
          {prefixes.length > 0 && <Quotas prefixes={prefixes} />}
          <Callers callers={callers} />
        </>
      )}
    </Loaded>
  );
}

const DETAILS: readonly (readonly [header: string, cell: (caller: CallerUsage) => string])[] = [
  ["Requests", (one) => `${formatCount(one.requestsPerSecond)}/s`],
  ["Received", (one) => `${formatBytes(one.receivedBytesPerSecond)}/s`],
  ["Sent", (one) => `${formatBytes(one.sentBytesPerSecond)}/s`],
  ["Watches", (one) => formatCount(one.watches)],
  ["Leases", (one) => formatCount(one.leases)],
];

/** `SafeText` lets the name wrap on a narrow screen. */
function Limit({ name }: { name: string }) {
  return (
    <Badge tone="warning">
      <SafeText text={name} />
    </Badge>
  );
}

function Name({ caller }: { caller: CallerUsage }) {
  const { kind, name, delayedPerSecond, delayedBy, exceeded, lastLimit } = caller;
  return (
    <>
      {kind === "other" ? <em>Others</em> : <SafeText text={name} />}
      {delayedPerSecond > 0 && delayedBy !== null && (
        <div class="muted">
          {formatCount(delayedPerSecond)}/s delayed by <Limit name={delayedBy} />
        </div>
      )}
      {lastLimit !== null && (
        <div class="muted">
          {formatCount(exceeded)} over <Limit name={lastLimit} />
        </div>
      )}
    </>
  );
}

function Callers({ callers }: { callers: readonly CallerUsage[] }) {
  return (
    <Card title="Busiest callers" description="Rates are averages of the last few seconds.">
      <Table
        label="Callers"
        rows={callers}
        rowKey={({ kind, name }) => `${kind} ${name}`}
        columns={[
          { header: "Caller", cell: (one) => <Name caller={one} /> },
          { header: "Reads", cell: (one) => `${formatCount(one.readsPerSecond)}/s` },
          { header: "Writes", cell: (one) => `${formatCount(one.writesPerSecond)}/s` },
          ...DETAILS.map(([header, cell]) => ({ header, cell, isSecondary: true })),
        ]}
        empty={
          <EmptyState icon={Activity} title="No requests yet">
            Callers appear here when they use this member.
          </EmptyState>
        }
      />
    </Card>
  );
}

function Quotas({ prefixes }: Pick<CallersReport, "prefixes">) {
  return (
    <Card title="Prefix quotas" description="Live keys and values, without their history.">
      <Table
        label="Prefix quotas"
        rows={prefixes}
        rowKey={({ prefix }) => prefix}
        columns={[
          {
            header: "Prefix",
            cell: ({ prefix }) => (prefix === "" ? <em>All keys</em> : <SafeText text={prefix} />),
          },
          {
            header: "Keys",
            cell: (one) =>
              one.isCounted ? (
                <Share used={one.keys} limit={one.maxKeys} format={formatCount} />
              ) : (
                "Counting"
              ),
          },
          {
            header: "Size",
            cell: (one) =>
              one.isCounted ? (
                <Share used={one.bytes} limit={one.maxBytes} format={formatBytes} />
              ) : (
                "Counting"
              ),
          },
          {
            header: "Largest value",
            isSecondary: true,
            cell: ({ maxValueBytes }) =>
              maxValueBytes === null ? "Any" : formatBytes(maxValueBytes),
          },
        ]}
      />
    </Card>
  );
}

function Share(props: { used: number; limit: number | null; format: (amount: number) => string }) {
  const { used, limit, format } = props;
  if (limit === null) return <>{format(used)}</>;
  const fraction = limit === 0 ? 1 : used / limit;
  return (
    <>
      {format(used)} <span class="muted">of {format(limit)}</span>
      <Meter fraction={fraction} tone={fraction < 0.9 ? "accent" : "warning"} />
    </>
  );
}
