import type { ComponentChildren } from "preact";

export interface TabsProps<Id extends string> {
  /** The accessible name. */
  label: string;
  tabs: readonly ({ id: Id; title: ComponentChildren; count?: number | undefined } | false)[];
  selected: Id;
  onSelect(id: Id): void;
  /** A compact switch instead of an underlined row. */
  isSegmented?: boolean;
}

export function Tabs<Id extends string>(props: TabsProps<Id>) {
  const tabs = props.tabs.filter((tab) => tab !== false);
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (step === undefined) return;
    const current = tabs.findIndex(({ id }) => id === props.selected);
    const next = (current + step + tabs.length) % tabs.length;
    props.onSelect(tabs[next]!.id);
    ((event.currentTarget as Element).children[next] as HTMLElement).focus();
  };
  return (
    <div
      class={props.isSegmented ? "segmented" : "tabs"}
      role="tablist"
      aria-label={props.label}
      onKeyDown={onKeyDown}
    >
      {tabs.map(({ id, title, count }) => (
        <button
          key={id}
          type="button"
          role="tab"
          aria-selected={id === props.selected}
          tabIndex={id === props.selected ? 0 : -1}
          onClick={() => props.onSelect(id)}
        >
          {title}
          {count !== undefined && <span class="count">{count}</span>}
        </button>
      ))}
    </div>
  );
}
