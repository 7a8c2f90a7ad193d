/** One field that completes paths and starts searches. */

import { FileText, Folder, type IconNode, Search, TextSearch } from "lucide";
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { sleep } from "../../../api/client.ts";
import { useOnce } from "../../../api/hooks.ts";
import { useCommands } from "../../../navigation/commands.ts";
import { navigate, route } from "../../../navigation/router.ts";
import type { Query } from "../../../text/bytes.ts";
import { Icon } from "../../../ui/icon.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { ErrorState } from "../../../ui/states.tsx";
import { delimiter, keysHref, viewedRevision } from "../data/location.ts";
import { list } from "../data/store.ts";

const TYPING_DELAY_MS = 60;
const MAX_COMPLETIONS = 8;

export const NO_SEARCH = { search: undefined, values: undefined, under: undefined };

interface Option {
  readonly icon: IconNode;
  readonly title: ComponentChildren;
  readonly params: Query;
  readonly completion?: string;
}

async function completions(prefix: string, signal: AbortSignal): Promise<Option[]> {
  if (prefix === "") return [];
  await sleep(TYPING_DELAY_MS, signal);
  const query = { delimiter: delimiter(), revision: viewedRevision(), values: false };
  const { prefixes, entries } = await list({ ...query, prefix, limit: MAX_COMPLETIONS }, signal);
  const option = (icon: IconNode, kind: string, path: string): Option => ({
    icon,
    title: <SafeText text={path} />,
    params: { ...NO_SEARCH, [kind]: path },
    completion: path,
  });
  return [
    ...entries.filter(({ key }) => key === prefix).map(({ key }) => option(FileText, "key", key)),
    ...prefixes.map((path) => option(Folder, "prefix", path)),
    ...entries.filter(({ key }) => key !== prefix).map(({ key }) => option(FileText, "key", key)),
  ];
}

function searches(search: string): Option[] {
  const { prefix: under } = route.value.params;
  const params = { ...NO_SEARCH, search };
  const scoped = {
    icon: TextSearch,
    title: <SafeText text={`Search names and values in ${under}`} />,
    params: { search, values: true, under },
  };
  return [
    { icon: Search, title: "Search key names", params },
    { icon: TextSearch, title: "Search names and values", params: { ...params, values: true } },
    ...(under ? [scoped] : []),
  ];
}

export function PathBox() {
  const input = useRef<HTMLInputElement>(null);
  const { search = "" } = route.value.params;
  const [text, setText] = useState(search);
  const [isFocused, setFocused] = useState(false);
  const [position, setPosition] = useState(0);
  useEffect(() => setText(search), [search]);
  useCommands([
    { title: "Find a key", icon: Search, shortcut: "/", run: () => input.current!.select() },
  ]);
  const isOpen = isFocused && text !== "";
  const found = useOnce((signal) => completions(text, signal), [text]);
  const options = [...(found.data ?? []), ...searches(text)];
  const type = (value: string) => {
    setText(value);
    setPosition(0);
    setFocused(true);
  };
  const choose = ({ params, completion }: Option) => {
    if (completion !== undefined) setText("");
    setFocused(false);
    navigate(keysHref(params));
  };
  // If the user presses Enter before the completions have arrived, wait for them instead of
  // starting a search.
  const [isSubmitted, setSubmitted] = useState(false);
  const isReady = found.data !== undefined || found.error !== undefined;
  useEffect(() => {
    if (!isSubmitted || !isReady) return;
    setSubmitted(false);
    choose(options[position] ?? options[0]!);
  }, [isSubmitted, isReady]);
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    const completion = options[position]?.completion;
    if (!isOpen) return;
    if (step !== undefined) setPosition((position + step + options.length) % options.length);
    else if (event.key === "Enter") setSubmitted(true);
    else if (event.key === "Escape") setFocused(false);
    else if (event.key === "Tab" && !event.shiftKey && completion && completion !== text)
      type(completion);
    else return;
    event.preventDefault();
  };
  return (
    <div class="search-field path-box">
      <Icon icon={Search} />
      <input
        ref={input}
        class="input"
        role="combobox"
        aria-label="Go to a path or search"
        placeholder="Go to a path or search"
        aria-expanded={isOpen}
        aria-controls="path-options"
        aria-activedescendant={isOpen ? `path-option-${position}` : undefined}
        autocapitalize="off"
        spellcheck={false}
        value={text}
        onInput={(event) => type(event.currentTarget.value)}
        onFocus={() => setFocused(true)}
        onBlur={() => setFocused(false)}
        onKeyDown={onKeyDown}
      />
      {text === "" && <kbd class="wide-only">/</kbd>}
      <div class="path-options" hidden={!isOpen}>
        <div id="path-options" class="options" role="listbox" aria-label="Suggestions">
          {options.map((option, index) => (
            <button
              key={keysHref(option.params)}
              id={`path-option-${index}`}
              type="button"
              role="option"
              tabIndex={-1}
              aria-selected={index === position}
              onMouseDown={(event) => event.preventDefault()}
              onClick={() => choose(option)}
            >
              <Icon icon={option.icon} />
              <span class="grow truncate">{option.title}</span>
              {index === position && option.completion && <kbd class="wide-only">Tab</kbd>}
            </button>
          ))}
        </div>
        <ErrorState error={found.error} />
      </div>
    </div>
  );
}
