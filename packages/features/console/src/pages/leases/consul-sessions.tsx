/** Lists the sessions of the Consul API and their locks, from the keys that members keep for them. */

import { splitHeader } from "@kvorum/key-formats/consul";
import { useRef } from "preact/hooks";
import { get } from "../../api/client.ts";
import { useResource } from "../../api/hooks.ts";
import type { Entry, RangePage } from "../../api/types.ts";
import { href, route } from "../../navigation/router.ts";
import { Card } from "../../ui/layout.tsx";
import { listView, pageOf } from "../../ui/list-view.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { ErrorState } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { readKeys } from "../keys/data/transactions.ts";
import { REFRESH_MS } from "./listing.ts";

const SESSIONS = "kvorum/consul/sessions/";
const LOCKS = "kvorum/consul/locks/";
const MAX_LOCKS = 200;
const READ_ITEMS = 10_000;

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

async function readAll(prefix: string, signal: AbortSignal): Promise<Entry[]> {
  const pages: RangePage[] = [];
  do {
    const query = {
      prefix,
      permitted: true,
      limit: READ_ITEMS,
      cursor: pages.at(-1)?.cursor ?? undefined,
    };
    pages.push(await get<RangePage>("range", query, signal));
  } while (pages.at(-1)!.cursor !== null);
  return pages.flatMap(({ entries }) => entries);
}

/** Reads every session, with the keys that it is recorded to have locked. */
async function readSessions(signal: AbortSignal) {
  const sessions = await readAll(SESSIONS, signal);
  const records = sessions.length === 0 ? [] : await readAll(LOCKS, signal);
  const locks = Map.groupBy(
    records.map(({ key }) => key.slice(LOCKS.length).split("/")),
    ([session]) => session,
  );
  return sessions.map(sessionOf).map((session) => ({
    ...session,
    keys: (locks.get(session.id) ?? []).map((path) => path.slice(1).join("/")).filter(Boolean),
  }));
}

/** Returns the card, or null if there is nothing to show. */
export function useConsulSessions() {
  const view = listView("sessionPage");
  const count = useRef(0);
  // A long list is read less often.
  const refreshMs = REFRESH_MS * (1 + Math.floor(count.current / 2000));
  const resource = useResource(readSessions, [], { refreshMs });
  count.current = resource.data?.length ?? 0;
  const rows = (resource.data ?? []).filter(({ id, name, node, keys }) =>
    view.matches([id, name, node, ...keys]),
  );
  // The record of a lock remains if its key is deleted or overwritten through etcd's API.
  const recorded = pageOf(rows, view).flatMap(({ keys }) => keys);
  const checked = recorded.slice(0, MAX_LOCKS);
  const locks = useResource((signal) => readKeys(checked, signal), [JSON.stringify(checked)], {
    refreshMs: REFRESH_MS,
  });
  const isHeldBy = (id: string) => (key: string) =>
    splitHeader(key, locks.data?.get(key)?.value).session === id;
  if (rows.length === 0 && resource.error === undefined) return null;
  return (
    <Card
      title="Consul sessions"
      actions={
        recorded.length > MAX_LOCKS && <span class="muted">First {MAX_LOCKS} locks shown</span>
      }
    >
      <ErrorState error={resource.error ?? locks.error} />
      <Table
        label="Consul sessions"
        rows={rows}
        view={view}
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
            cell: ({ id, keys }) => (
              <ul class="leases-keys">
                {keys.filter(isHeldBy(id)).map((key) => (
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
  );
}
