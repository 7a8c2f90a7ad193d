/** The controls that the views of the Changes page share. */

import { setParams } from "../../navigation/router.ts";
import { Tabs } from "../../ui/tabs.tsx";

const VIEWS = [
  { id: "feed", title: "All changes" },
  { id: "deleted", title: "Recently deleted" },
  { id: "operations", title: "Operations" },
] as const;

export function ViewTabs({ selected }: { selected: (typeof VIEWS)[number]["id"] }) {
  return (
    <Tabs
      label="View"
      tabs={VIEWS}
      selected={selected}
      onSelect={(id) => setParams({ tab: id === "feed" ? undefined : id })}
    />
  );
}

export function PrefixField({ prefix }: { prefix: string }) {
  return (
    <input
      class="input"
      aria-label="Prefix"
      placeholder="Prefix, such as app/"
      autocapitalize="off"
      spellcheck={false}
      key={prefix}
      defaultValue={prefix}
      onChange={(event) => setParams({ prefix: event.currentTarget.value || undefined })}
    />
  );
}
