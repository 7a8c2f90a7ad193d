/**
 * Shows the effective access of each user or role, for every key span that appears in a permission.
 */

import { SearchX } from "lucide";
import { useState } from "preact/hooks";
import { compareKeys } from "../../text/bytes.ts";
import { visible } from "../../text/visible.ts";
import { EmptyState } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import type { Directory, Subject } from "./directory.ts";
import { AccessBadge, SpanLabel } from "./labels.tsx";
import { useNameFilter } from "./lists.tsx";
import { coverageOf, type Span } from "./permissions.ts";

const MAX_COLUMNS = 25;

const idOf = ({ from, to }: Span): string => JSON.stringify([from, to]);

export function Matrix({ directory }: { directory: Directory }) {
  const [axis, setAxis] = useState<"users" | "roles">(
    directory.users.length > 0 ? "users" : "roles",
  );
  const { matches, field } = useNameFilter(`Filter ${axis}`);
  const matching = directory[axis].filter(matches);
  const subjects = matching.slice(0, MAX_COLUMNS);
  const grants = subjects.flatMap((subject) => subject.grants);
  const spans = [...new Map(grants.map((grant) => [idOf(grant), grant])).values()];
  return (
    <>
      <div class="row">
        {field}
        <Tabs
          label="Columns"
          isSegmented
          tabs={[
            { id: "users", title: "By user" },
            { id: "roles", title: "By role" },
          ]}
          selected={axis}
          onSelect={(id) => setAxis(id)}
        />
      </div>
      <div class="access-matrix">
        <Table<Span>
          label="Permission matrix"
          rows={spans.sort((a, b) => compareKeys(a.from, b.from))}
          rowKey={idOf}
          empty={<EmptyState icon={SearchX} title="No permissions to show" />}
          columns={[
            { header: "Keys", cell: (span) => <SpanLabel span={span} /> },
            ...subjects.map((subject) => ({
              header: visible(subject.name),
              cell: (span: Span) => <Cell subject={subject} span={span} />,
            })),
          ]}
        />
      </div>
      <p class="muted small">
        A badge applies to every key of its row. “Partly” applies to only some of them.
        {matching.length > MAX_COLUMNS &&
          ` The first ${MAX_COLUMNS} of ${matching.length} ${axis} are shown. Use the filter to find others.`}
      </p>
    </>
  );
}

function Cell({ subject: { grants }, span }: { subject: Subject; span: Span }) {
  const [read, write] = [coverageOf(grants, "read", span), coverageOf(grants, "write", span)];
  const partly = [read === "some" && "read", write === "some" && "write"].filter(Boolean);
  if (read !== "none" || write !== "none") {
    return (
      <>
        {(read === "all" || write === "all") && (
          <AccessBadge read={read === "all"} write={write === "all"} />
        )}
        {partly.length > 0 && <div class="muted small nowrap">partly {partly.join(" and ")}</div>}
      </>
    );
  }
  return (
    <span class="muted" role="img" aria-label="No access">
      –
    </span>
  );
}
