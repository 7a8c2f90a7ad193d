/** Lists the sessions of the Consul API and their locks, from the keys that members keep for them. */

import { splitHeader } from "@kvorum/key-formats/consul";
import { get } from "../../api/client.ts";
import { useResource } from "../../api/hooks.ts";
import type { Entry, RangePage } from "../../api/types.ts";
import { href, route } from "../../navigation/router.ts";
import { Card } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { ErrorState } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { readKeys } from "../keys/data/transactions.ts";
import { REFRESH_MS, usePaging } from "./paging.tsx";

const SESSIONS = "kvorum/consul/sessions/";
const LOCKS = "kvorum/consul/locks/";
const MAX_LOCKS = 200;

/** A record that is not valid JSON is shown with only its ID. */
function sessionOf({ key, value = "", lease }: Entry) {
  const id = key.slice(SESSIONS.length);
  try {
    const { name = "", node = "", ttl = "" } = JSON.parse(value);
    return { id, lease, name: String(name), node: String(node), ttl: String(ttl) };
  } catch {
    return { id, lease, name: "", node: "", ttl: "" };
  }
}

/** Reads the locks of the sessions from `first` to `last`. */
async function readLocks(first: string, last: string, signal: AbortSignal) {
  const query = {
    from: `${LOCKS}${first}/`,
    to: `${LOCKS}${last}0`,
    permitted: true,
    limit: MAX_LOCKS,
  };
  const { entries, cursor } = await get<RangePage>("range", query, signal);
  const recorded = entries.map(({ key }) => {
    const [session, ...path] = key.slice(LOCKS.length).split("/");
    return { session, key: path.join("/") };
  });
  // The record of a lock remains if its key is deleted or overwritten through etcd's API.
  const stored = await readKeys(recorded.map(({ key }) => key).filter(Boolean), signal);
  const held = recorded.filter(
    ({ key, session }) => splitHeader(key, stored.get(key)?.value).session === session,
  );
  return { held, isTruncated: cursor !== null };
}

/** Returns the card, or null if there is nothing to show. */
export function useConsulSessions(matches: (texts: readonly string[]) => boolean) {
  const { resource, pager } = usePaging<RangePage>(
    "range",
    { prefix: SESSIONS, permitted: true },
    "sessions",
  );
  const sessions = resource.data?.entries.map(sessionOf) ?? [];
  const [first, last] = [sessions[0]?.id, sessions.at(-1)?.id];
  const locks = useResource(
    async (signal) => (first === undefined ? null : await readLocks(first, last!, signal)),
    [first, last],
    { refreshMs: REFRESH_MS },
  );
  const rows = sessions
    .map((one) => ({
      ...one,
      keys:
        locks.data?.held.filter(({ session }) => session === one.id).map(({ key }) => key) ?? [],
    }))
    .filter(({ id, name, node, keys }) => matches([id, name, node, ...keys]));
  if (rows.length === 0 && !pager && resource.error === undefined) return null;
  return (
    <>
      <Card
        title="Consul sessions"
        actions={
          locks.data?.isTruncated && <span class="muted">First {MAX_LOCKS} locks shown</span>
        }
      >
        <ErrorState error={resource.error ?? locks.error} />
        <Table
          label="Consul sessions"
          rows={rows}
          rowKey={({ id }) => id}
          columns={[
            {
              header: "Session",
              cell: ({ id, name }) => (
                <>
                  <SafeText text={name} maxLength={120} />
                  <div class="mono muted small">
                    <SafeText text={id} />
                  </div>
                </>
              ),
            },
            { header: "Node", isSecondary: true, cell: ({ node }) => <SafeText text={node} /> },
            {
              header: "TTL",
              isSecondary: true,
              cell: ({ ttl, lease }) =>
                lease === null ? (
                  "None"
                ) : (
                  <a href={href("leases", { ...route.value.params, lease })}>{ttl}</a>
                ),
            },
            {
              header: "Locks",
              cell: ({ keys }) => (
                <ul class="leases-keys">
                  {keys.map((key) => (
                    <li key={key}>
                      <a class="mono" href={href("keys", { key })}>
                        <SafeText text={key} maxLength={120} />
                      </a>
                    </li>
                  ))}
                </ul>
              ),
            },
          ]}
        />
      </Card>
      {pager}
    </>
  );
}
