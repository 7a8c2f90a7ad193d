/** Shows when a change was made, and by whom. */

import { get } from "../../../api/client.ts";
import { useOnce } from "../../../api/hooks.ts";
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

interface Search {
  readonly records: readonly { user?: string }[];
  readonly next: string | null;
}

/** The time, and for an administrator a link to the change's audit record or why there is none. */
export function ChangeOrigin({ change: { key, revision, time } }: { change: Change }) {
  const { isRoot, features } = me();
  const hasLog = features.includes("audit");
  const canSearch = time !== undefined && isRoot && hasLog;
  const { data, error } = useOnce(
    async (signal) =>
      canSearch ? await get<Search>("audit", { key, revision, limit: 1 }, signal) : null,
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
      {isRoot && !hasLog && (
        <>
          . Author unknown: this member has no audit log. Start it with{" "}
          <code>--audit-log-path</code> and <code>--audit-applied</code>.
        </>
      )}
      {data && !record && data.next !== null && (
        <>
          . Author unknown: the search is unfinished. Continue it in the{" "}
          <a class="change-author" href={href("audit", { key, revision })}>
            audit log
          </a>
          .
        </>
      )}
      {data && !record && data.next === null && (
        <>
          . Author unknown: this member's audit log has no record. Ask every member with{" "}
          <code>kvorum history --authors</code>, or log their writes here with{" "}
          <code>--audit-applied</code>.
        </>
      )}
      {error !== undefined && ". Author unknown: the audit log could not be searched."}
    </p>
  );
}
