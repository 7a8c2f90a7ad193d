/** Shows what a plan changes, and which keys it skips. */

import { actionOf } from "@kvorum/key-formats/planner";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { formatCount, formatNumber } from "../../../text/format.ts";
import { Badge } from "../../../ui/badge.tsx";
import { Checkbox } from "../../../ui/fields.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { Notice } from "../../../ui/states.tsx";
import { BATCH_ITEMS, PREVIEW_ROWS } from "../data/limits.ts";
import { conflictKeyOf, type Plan, type PlanOptions } from "../operations/plan.ts";
import type { PlannedChange } from "../operations/steps.ts";
import { KIND_TONES } from "../value/change-badge.tsx";
import { ValueDiff } from "../value/value-diff.tsx";
import { KeyPreview } from "./key-preview.tsx";

const kindOf = ({ before, value }: PlannedChange) => actionOf(before, value);

export function SkippedKeys(props: {
  title: string;
  keys: readonly string[];
  children?: ComponentChildren;
}) {
  const { keys } = props;
  if (keys.length === 0) return null;
  return (
    <div class="stack">
      <Notice tone="warning">{props.title}</Notice>
      <KeyPreview
        entries={keys.slice(0, PREVIEW_ROWS).map((key) => ({ key }))}
        count={keys.length}
      />
      {props.children}
    </div>
  );
}

/** Names the keys that the plan skips, and offers to include them if that is possible. */
export function Skips(props: {
  plan: Plan;
  options: PlanOptions;
  onOptions(options: PlanOptions): void;
}) {
  const { plan, options, onOptions } = props;
  const { conflicts, kept, expired } = plan;
  const { kind } = plan.operation.intent;
  const { includesConflicts = false, restoresExpired = false } = options;
  const count = ({ length }: readonly unknown[]) => formatCount(length, "key");
  const keys = conflicts.map((step) => conflictKeyOf(plan.operation, step));
  // Only the first change of a step can discard a value.
  const discards = conflicts.some(([first], i) => first!.key === keys[i]);
  const them = conflicts.length === 1 ? "it" : "them";
  return (
    <>
      <SkippedKeys
        title={`${includesConflicts ? "Including" : "Skipping"} ${count(conflicts)} that another client has changed.`}
        keys={keys}
      >
        <Checkbox
          label={
            discards
              ? `Change ${them} too, and discard the other client's changes`
              : `Move ${them} ${kind === "undo" ? "back " : ""}too, with the other client's changes`
          }
          value={includesConflicts}
          onValue={(value) => onOptions({ ...options, includesConflicts: value })}
        />
      </SkippedKeys>
      <SkippedKeys title={`Skipping ${count(kept)} that a later write has changed.`} keys={kept} />
      <SkippedKeys title={`Skipping ${count(expired)} with an expired lease.`} keys={expired} />
      {kind === "undelete" && (expired.length > 0 || restoresExpired) && (
        <Checkbox
          label="Restore keys with an expired lease as permanent keys"
          value={restoresExpired}
          onValue={(value) => onOptions({ ...options, restoresExpired: value })}
        />
      )}
    </>
  );
}

/** @param isMasked - masks all values, even if they do not look like secrets. */
export function Changes({ plan, isMasked }: { plan: Plan; isMasked: boolean }) {
  const changes = plan.steps.flat();
  const groups = (["update", "create", "delete"] as const)
    .map((kind) => ({ kind, members: changes.filter((change) => kindOf(change) === kind) }))
    .filter(({ members }) => members.length > 0);
  const shown = groups.flatMap(({ members }) => members.slice(0, PREVIEW_ROWS));
  if (changes.length === 0) return <Notice tone="neutral">There is nothing to change.</Notice>;
  return (
    <>
      {changes.length > 1 && (
        <div class="row">
          {groups.map(({ kind, members }) => (
            <Badge
              key={kind}
              tone={KIND_TONES[kind]}
            >{`${formatNumber(members.length)} to ${kind}`}</Badge>
          ))}
          {plan.steps.length > BATCH_ITEMS && (
            <span class="muted small">This takes several transactions.</span>
          )}
        </div>
      )}
      <div class="preview">
        {shown.map((change) => (
          <PreviewRow
            key={change.key}
            change={change}
            isOpen={changes.length === 1}
            isMasked={isMasked}
          />
        ))}
        {changes.length > shown.length && (
          <p class="muted">and {formatNumber(changes.length - shown.length)} more</p>
        )}
      </div>
    </>
  );
}

function PreviewRow(props: { change: PlannedChange; isOpen: boolean; isMasked: boolean }) {
  const { key, before, value, lease } = props.change;
  const kind = kindOf(props.change);
  const [isOpen, setOpen] = useState(props.isOpen);
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <Badge tone={KIND_TONES[kind]}>{kind}</Badge>
        <span class="mono grow">
          <SafeText text={key} />
        </span>
        {kind === "update" && before!.lease && !lease && (
          <Badge tone="warning">loses its lease</Badge>
        )}
      </summary>
      {isOpen && (
        <ValueDiff
          name={key}
          before={before?.value}
          after={value ?? undefined}
          isMasked={props.isMasked}
        />
      )}
    </details>
  );
}
