/** Shows the restorable ranges and full snapshots in this member's backup destination. */

import { Archive, RotateCcw } from "lucide";
import { formatBytes, formatCount, formatNumber } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Card } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Notice } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { type RestorePoint, restoreCommand } from "./restore-command.tsx";
import type { Chain, Listing, Point } from "./types.ts";

const times = new Intl.DateTimeFormat(undefined, {
  dateStyle: "medium",
  timeStyle: "long",
  hourCycle: "h23",
});

function Time({ point: { time } }: { point: Pick<Point, "time"> }) {
  return (
    <time dateTime={time} title={time}>
      {times.format(new Date(time))}
    </time>
  );
}

function RestoreButton(props: RestorePoint) {
  return (
    <Button
      isSmall
      icon={RotateCcw}
      label={`Restore command for revision ${props.point.revision}`}
      onClick={() => restoreCommand.open(props)}
    >
      <span class="wide-only">Restore command</span>
    </Button>
  );
}

export function Chains({ isFailing, ...listing }: Listing & { isFailing: boolean }) {
  const { chains } = listing;
  const newestFirst = (a: Point, b: Point) => b.time.localeCompare(a.time);
  const ranges = chains.flatMap((chain) => chain.ranges.map((range) => ({ chain, ...range })));
  const fulls = chains.flatMap((chain) => chain.fulls.map((full) => ({ chain, ...full })));
  const segments = chains.reduce((sum, chain) => sum + chain.segments, 0);
  const sizeBytes = chains.reduce((sum, chain) => sum + chain.sizeBytes, 0);
  const chainColumn = {
    header: "Chain",
    isSecondary: true,
    cell: ({ chain }: { chain: Chain }) => (
      <>
        <span class="mono">{chain.name}</span>{" "}
        {chain.protected && <Badge tone="warning">Kept after a reset</Badge>}
      </>
    ),
  };
  return (
    <>
      {chains
        .flatMap(({ problems, holes }) => [...problems, ...holes])
        .map((problem) => (
          <Notice key={problem} tone="warning" title="Some points cannot be restored">
            <SafeText text={problem} />
          </Notice>
        ))}
      <Card
        title="Restorable ranges"
        description={`${formatCount(fulls.length, "full snapshot")} and ${formatCount(segments, "segment")}, ${formatBytes(sizeBytes)} in total. Restore any revision or time in a range with kvorum backup restore.`}
      >
        <Table<(typeof ranges)[number]>
          label="Restorable ranges"
          rows={ranges.toSorted((a, b) => newestFirst(a.to, b.to))}
          rowKey={({ chain, from }) => `${chain.name} ${from.index}`}
          columns={[
            { header: "From", cell: ({ from }) => <Time point={from} /> },
            { header: "To", cell: ({ to }) => <Time point={to} /> },
            {
              header: "Current at",
              isSecondary: true,
              cell: ({ chain, to }) =>
                chain.currentAt !== null &&
                to === chain.ranges.at(-1)?.to &&
                chain.problems.length === 0 ? (
                  <Time point={{ time: chain.currentAt }} />
                ) : (
                  "–"
                ),
            },
            {
              header: "Revisions",
              cell: ({ from, to }) =>
                `${formatNumber(from.revision)} – ${formatNumber(to.revision)}`,
            },
            chainColumn,
            {
              header: "Restore",
              isActions: true,
              cell: ({ chain, to }) => <RestoreButton listing={listing} chain={chain} point={to} />,
            },
          ]}
          empty={
            isFailing || chains.some(({ problems }) => problems.length > 0) ? (
              <EmptyState icon={Archive} title="No restorable range was found">
                The archive may be unreadable or damaged. See the errors above.
              </EmptyState>
            ) : (
              <EmptyState icon={Archive} title="The archive is empty">
                The first full snapshot appears here when it is complete.
              </EmptyState>
            )
          }
        />
      </Card>
      {fulls.length > 0 && (
        <Card title="Full snapshots">
          <Table<(typeof fulls)[number]>
            label="Full snapshots"
            rows={fulls.toSorted(newestFirst)}
            rowKey={({ chain, index }) => `${chain.name} ${index}`}
            columns={[
              { header: "Time", cell: (full) => <Time point={full} /> },
              { header: "Revision", cell: ({ revision }) => formatNumber(revision) },
              { header: "Keys", isSecondary: true, cell: ({ keys }) => formatNumber(keys) },
              { header: "Size", cell: (full) => formatBytes(full.sizeBytes) },
              {
                header: "Encrypted",
                isSecondary: true,
                cell: ({ encrypted }) => (encrypted ? "Yes" : "No"),
              },
              chainColumn,
              {
                header: "Restore",
                isActions: true,
                cell: (full) => <RestoreButton listing={listing} chain={full.chain} point={full} />,
              },
            ]}
          />
        </Card>
      )}
    </>
  );
}
