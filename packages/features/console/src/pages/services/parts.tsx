/** The components that the views of this page share. */

import type { CheckStatus, Drain, HealthState } from "@kvorum/catalog";
import { formatDuration } from "../../text/format.ts";
import { Badge, type Tone } from "../../ui/badge.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Table } from "../../ui/table.tsx";
import { shownState } from "./catalog.ts";

export const TONES: Readonly<Record<HealthState | "drained", Tone>> = {
  passing: "success",
  warning: "warning",
  critical: "danger",
  drained: "neutral",
};

export function StateBadge({ state, drain = null }: { state: HealthState; drain?: Drain | null }) {
  const shown = shownState({ state, drain });
  return (
    <Badge tone={TONES[shown]} hasDot>
      {shown}
    </Badge>
  );
}

export function Tags({ tags }: { tags: readonly string[] }) {
  return (
    <span class="services-badges">
      {tags.slice(0, 8).map((tag) => (
        <Badge key={tag}>
          <SafeText text={tag} maxLength={32} />
        </Badge>
      ))}
      {tags.length > 8 && <span class="muted small">+{tags.length - 8}</span>}
    </span>
  );
}

export function Reasons({ reasons }: { reasons: readonly string[] }) {
  return (
    <>
      {reasons.map((reason) => (
        <div key={reason} class="services-reason muted small">
          <SafeText text={reason} />
        </div>
      ))}
    </>
  );
}

export function Checks({ checks }: { checks: readonly CheckStatus[] }) {
  const since = ({ sinceMs }: CheckStatus) =>
    sinceMs === 0 ? "" : formatDuration(Math.max(1000, Date.now() - sinceMs));
  return (
    <Table
      label="Checks"
      isStacked
      rows={checks}
      rowKey={({ id }) => id}
      columns={[
        { header: "Check", cell: ({ id }) => <SafeText text={id} /> },
        { header: "State", cell: ({ state }) => <StateBadge state={state} /> },
        { header: "For", cell: (check) => <span class="nowrap">{since(check)}</span> },
        {
          header: "Reason",
          cell: ({ reason }) => <Reasons reasons={[reason]} />,
        },
      ]}
    />
  );
}
