/** The command palette: pages, the current page's commands, and keys by prefix. */

import { FileText, Folder, Palette as PaletteIcon, Search } from "lucide";
import { useEffect, useState } from "preact/hooks";
import { get, sleep } from "../api/client.ts";
import { useOnce } from "../api/hooks.ts";
import type { RangePage } from "../api/types.ts";
import { type Command, pageCommands } from "../navigation/commands.ts";
import { href, navigate } from "../navigation/router.ts";
import { showModal, useClose, useModal } from "../ui/dialogs/modal.tsx";
import { Icon } from "../ui/icon.tsx";
import { readPreference } from "../ui/preferences.ts";
import { SafeText } from "../ui/safe-text.tsx";
import { ErrorState } from "../ui/states.tsx";
import { THEMES, theme } from "./theme.ts";
import { visiblePages } from "./visible-pages.ts";

const TYPING_DELAY_MS = 80;
const MAX_KEYS = 8;

type Item = Command & { readonly kind: "Action" | "Page" | "Theme" | "Key" | "Prefix" };

export function openPalette(): void {
  showModal(<Palette />);
}

/** Handles Ctrl+K or Cmd+K, and the single-key shortcuts of the current page. */
export function useShortcuts(): void {
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      if (event.defaultPrevented || event.altKey || document.querySelector("dialog[open]")) return;
      const isTyping = (event.target as Element).closest("input, textarea, select, .cm-editor");
      const run =
        event.ctrlKey || event.metaKey
          ? event.key === "k" && openPalette
          : !isTyping && pageCommands().find(({ shortcut }) => shortcut === event.key)?.run;
      if (!run) return;
      event.preventDefault();
      run();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
}

function matchingCommands(text: string): Item[] {
  const all: Item[] = [
    ...pageCommands().map((command): Item => ({ ...command, kind: "Action" })),
    ...visiblePages().map(
      ({ id, title, icon }): Item => ({ kind: "Page", title, icon, run: () => navigate(href(id)) }),
    ),
    ...THEMES.map(
      (name): Item => ({
        kind: "Theme",
        title: `Use the ${name} theme`,
        icon: PaletteIcon,
        run: () => {
          theme.value = name;
        },
      }),
    ),
  ];
  const words = text.toLowerCase().split(" ");
  return all.filter(({ title }) => words.every((word) => title.toLowerCase().includes(word)));
}

async function matchingKeys(prefix: string, signal: AbortSignal): Promise<Item[]> {
  if (prefix === "") return [];
  await sleep(TYPING_DELAY_MS, signal);
  const delimiter = readPreference("delimiter") ?? "/";
  const query = { prefix, delimiter, limit: MAX_KEYS, values: false, permitted: true };
  const { prefixes, entries } = await get<RangePage>("range", query, signal);
  const open = (params: { [name: string]: string }) => () => navigate(href("keys", params));
  return [
    ...prefixes.map(
      (title): Item => ({ kind: "Prefix", title, icon: Folder, run: open({ prefix: title }) }),
    ),
    ...entries.map(
      ({ key }): Item => ({ kind: "Key", title: key, icon: FileText, run: open({ key }) }),
    ),
  ];
}

function Palette() {
  const onClose = useClose();
  const [text, setText] = useState("");
  const [position, setPosition] = useState(0);
  const keys = useOnce((signal) => matchingKeys(text, signal), [text]);
  const items = [...matchingCommands(text), ...(keys.data ?? [])];
  const active = items[position];
  const type = (value: string) => {
    setText(value);
    setPosition(0);
  };
  const choose = (item: Item) => {
    onClose();
    // Defer the command. The dialog restores the focus when it closes, and that must happen before
    // the command moves the focus.
    setTimeout(item.run);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (active === undefined) return;
    if (step !== undefined) setPosition((position + step + items.length) % items.length);
    else if (event.key === "Enter") choose(active);
    else if (event.key === "Tab" && ["Key", "Prefix"].includes(active.kind)) type(active.title);
    else return;
    event.preventDefault();
  };
  useEffect(() => {
    document.getElementById(`palette-${position}`)?.scrollIntoView({ block: "nearest" });
  }, [position]);
  return (
    <dialog
      class="palette"
      aria-label="Command palette"
      {...useModal(onClose)}
      onKeyDown={onKeyDown}
      onClick={(event) => event.target === event.currentTarget && onClose()}
    >
      <div class="palette-input">
        <Icon icon={Search} size={18} />
        <input
          role="combobox"
          aria-label="Command or key"
          aria-expanded={items.length > 0}
          aria-controls="palette-items"
          aria-activedescendant={active && `palette-${position}`}
          placeholder="Type a command, a page or the start of a key"
          autocapitalize="off"
          spellcheck={false}
          value={text}
          onInput={(event) => type(event.currentTarget.value)}
        />
      </div>
      <div id="palette-items" class="options" role="listbox" aria-label="Results" hidden={!active}>
        {items.map((item, index) => (
          <button
            key={item.kind + item.title}
            id={`palette-${index}`}
            type="button"
            role="option"
            tabIndex={-1}
            aria-selected={index === position}
            onClick={() => choose(item)}
            onMouseMove={() => setPosition(index)}
          >
            <Icon icon={item.icon} />
            <span class="grow truncate">
              <SafeText text={item.title} />
            </span>
            {item.shortcut ? (
              <kbd>{item.shortcut}</kbd>
            ) : (
              <span class="muted small">{item.kind}</span>
            )}
          </button>
        ))}
      </div>
      <ErrorState error={keys.error} />
      {!active && keys.data && <p class="palette-empty muted">No command or key matches.</p>}
      <footer class="row muted small wide-only">
        <kbd>↑↓</kbd> Select <kbd>Enter</kbd> Open <kbd>Tab</kbd> Complete <kbd>Esc</kbd> Close
      </footer>
    </dialog>
  );
}
