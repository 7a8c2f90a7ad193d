import { ChevronLeft, ChevronRight, History } from "lucide";
import { useEffect, useState } from "preact/hooks";
import { setParams } from "../../navigation/router.ts";
import { Button } from "../../ui/button.tsx";
import { Icon } from "../../ui/icon.tsx";
import { readableRevisions, useLiveResource } from "./data/store.ts";

/** Selects the past revision that the page shows. */
export function RevisionBar({ revision }: { revision: number }) {
  const { oldest = 1, newest = revision } = useLiveResource(readableRevisions, []).data ?? {};
  const [pending, setPending] = useState(String(revision));
  useEffect(() => setPending(String(revision)), [revision]);
  const go = (target: number) => {
    const clamped = Math.max(oldest, Math.min(newest, Math.round(target) || revision));
    setPending(String(clamped));
    setParams({ revision: clamped });
  };
  const control = {
    min: oldest,
    max: newest,
    value: pending,
    onInput: (event: { currentTarget: HTMLInputElement }) => setPending(event.currentTarget.value),
    onChange: (event: { currentTarget: HTMLInputElement }) => go(Number(event.currentTarget.value)),
  };
  return (
    <section class="revision-bar row" aria-label="Earlier revision">
      <Icon icon={History} />
      <label class="row">
        <strong>Revision</strong>
        <input class="input" type="number" {...control} />
      </label>
      <Button
        icon={ChevronLeft}
        label="Previous revision"
        disabled={revision <= oldest}
        onClick={() => go(revision - 1)}
      />
      <Button
        icon={ChevronRight}
        label="Next revision"
        disabled={revision >= newest}
        onClick={() => go(revision + 1)}
      />
      <span class="revision-slider muted small">
        {oldest}
        <input type="range" aria-label="Timeline" {...control} />
        {newest}
      </span>
      <Button onClick={() => setParams({ revision: undefined })}>Back to now</Button>
    </section>
  );
}
