/** Shows when a change was made, and by whom. */

import { get } from "../../../api/client.ts";
import { useResource } from "../../../api/hooks.ts";
import { me } from "../../../api/session.ts";
import type { Change } from "../../../api/types.ts";
import { href } from "../../../navigation/router.ts";
import { formatTime, type Time } from "../../../text/time.ts";
import { SafeText } from "../../../ui/safe-text.tsx";

export function ChangeTime({ time }: { time: Time | undefined }) {
  if (time === undefined) return null;
  const { earliest, latest } = time;
  const title = earliest === null ? `Before ${latest}` : `Between ${earliest} and ${latest}`;
  return <span title={title}>{formatTime(time)}</span>;
}

/** The time, and for an administrator a link to the change's audit record if this member has one. */
export function ChangeOrigin({ change: { key, revision, time } }: { change: Change }) {
  const canSearch = time !== undefined && me().isRoot && me().features.includes("audit");
  const { data, error } = useResource(
    async (signal) =>
      canSearch
        ? await get<{ records: { user?: string }[] }>("audit", { key, revision, limit: 1 }, signal)
        : null,
    [key, revision, canSearch],
  );
  if (time === undefined) return null;
  const record = data?.records[0];
  return (
    <p class="muted">
      <ChangeTime time={time} />
      {record && (
        <>
          {" by "}
          <a
            class="change-author"
            href={href("audit", { key, revision })}
            title="Show the audit record"
          >
            <SafeText text={record.user ?? "an anonymous client"} maxLength={60} />
          </a>
        </>
      )}
      {error !== undefined && " (the audit log could not be searched)"}
    </p>
  );
}
