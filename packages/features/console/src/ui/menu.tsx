import { Ellipsis, type IconNode } from "lucide";
import { useId, useRef } from "preact/hooks";
import { Button } from "./button.tsx";
import { Icon } from "./icon.tsx";

export interface MenuItem {
  readonly title: string;
  readonly icon: IconNode;
  readonly isDanger?: boolean;
  run(): void;
}

const ITEM_HEIGHT = 34;

/** A button that opens a list of actions. Entries that are false are skipped. */
export function Menu(props: { label: string; items: readonly (MenuItem | false)[] }) {
  const id = useId();
  const popover = useRef<HTMLDivElement>(null);
  const items = props.items.filter((item) => item !== false);
  if (items.length === 0) return null;
  const position = (event: MouseEvent) => {
    const { top, right, bottom } = (event.currentTarget as Element).getBoundingClientRect();
    const { clientWidth, clientHeight } = document.documentElement;
    const fitsBelow = bottom + ITEM_HEIGHT * (items.length + 1) < clientHeight;
    const end = `min(${clientWidth - right}px, 100vw - 220px)`;
    popover.current!.style.inset = fitsBelow
      ? `${bottom + 4}px ${end} auto auto`
      : `auto ${end} ${clientHeight - top + 4}px auto`;
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const buttons = [...popover.current!.children] as HTMLElement[];
    buttons.at((buttons.indexOf(event.target as HTMLElement) + step) % buttons.length)!.focus();
  };
  return (
    <>
      <Button
        icon={Ellipsis}
        label={props.label}
        aria-haspopup="menu"
        popovertarget={id}
        onClick={position}
      />
      <div ref={popover} id={id} class="menu" role="menu" popover="auto" onKeyDown={onKeyDown}>
        {items.map((item, index) => (
          <button
            key={item.title}
            type="button"
            role="menuitem"
            class={item.isDanger ? "tone-danger" : undefined}
            autofocus={index === 0}
            onClick={() => {
              popover.current!.hidePopover();
              item.run();
            }}
          >
            <Icon icon={item.icon} />
            {item.title}
          </button>
        ))}
      </div>
    </>
  );
}
