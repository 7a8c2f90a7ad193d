import { ChevronLeft, ChevronRight, History } from "lucide";
import { useEffect, useState } from "preact/hooks";
import { useAction } from "../../api/hooks.ts";
import { setParams } from "../../navigation/router.ts";
import { Button } from "../../ui/button.tsx";
import { Icon } from "../../ui/icon.tsx";
import { ErrorState } from "../../ui/states.tsx";
import { readableRevisions, revisionsAt, useLiveResource } from "./data/store.ts";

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
      <TimeField revision={revision} />
      <Button onClick={() => setParams({ revision: undefined })}>Back to now</Button>
    </section>
  );
}

/** Goes to the newest revision that is known to have existed at a time. */
function TimeField({ revision }: { revision: number }) {
  const [time, setTime] = useState("");
  const [found, setFound] = useState<{ oldest: number; newest: number }>();
  const lookUp = useAction(async () => {
    const possible = await revisionsAt(new Date(time));
    setFound(possible);
    setParams({ revision: possible.oldest });
  });
  const submit = (event: Event) => {
    event.preventDefault();
    lookUp.run();
  };
  return (
    <form onSubmit={submit}>
      <label class="row">
        <strong>Time</strong>
        <input
          class="input"
          type="datetime-local"
          step={1}
          required
          value={time}
          onInput={(event) => setTime(event.currentTarget.value)}
        />
      </label>
      <Button type="submit" isPending={lookUp.isPending}>
        Go
      </Button>
      {found?.oldest === revision && found.newest > revision && (
        <span class="small" role="status">
          Revisions up to {found.newest} may also have existed then.
        </span>
      )}
      <ErrorState error={lookUp.error} />
    </form>
  );
}
