import { outdatedResources } from "../api/hooks.ts";
import { Button } from "../ui/button.tsx";
import { SafeText } from "../ui/safe-text.tsx";
import { describeError, Notice } from "../ui/states.tsx";
import type { Connection } from "./connection.ts";

const times = new Intl.DateTimeFormat("en-US", {
  dateStyle: "medium",
  timeStyle: "medium",
  hourCycle: "h23",
});

/** The one notice for a lost member, a lost leader, and any data that could not be read again. */
export function DataNotice({ connection }: { connection: Connection }) {
  const outdated = outdatedResources.value.toSorted((a, b) => a.loadedAt - b.loadedAt);
  const [oldest] = outdated;
  if (oldest === undefined && connection === "connected") return null;
  const age = oldest && `Some data below was last read on ${times.format(oldest.loadedAt)}. `;
  const reloadAll = () => {
    for (const { reload } of outdated) reload();
  };
  const retry = oldest && (
    <Button isSmall onClick={reloadAll}>
      Retry
    </Button>
  );
  const describe = () => {
    if (connection === "unreachable")
      return { title: "Cannot reach this member", text: "The console reconnects automatically." };
    if (connection === "no leader")
      return {
        title: "This member has no leader",
        text: "Keys and their history come from this member's local copy, and may be stale. Writes fail until a majority of the members is connected.",
      };
    const { title, detail } = describeError(oldest!.error);
    return { title: "This page is out of date", text: [title, detail].filter(Boolean).join(": ") };
  };
  const { title, text } = describe();
  return (
    <div class="data-notice">
      <Notice
        tone={connection === "unreachable" ? "danger" : "warning"}
        title={title}
        actions={retry}
      >
        {age}
        <SafeText text={text} isMultiline />
      </Notice>
    </div>
  );
}
