/** Sends an operation's requests to the plain API. */

import { bytesField, toBase64 } from "@kvorum/key-formats/bytes";
import { call, type RequestOptions } from "../../../api/client.ts";
import { orNull } from "../../../api/problem.ts";
import type { Change, Entry, RangePage } from "../../../api/types.ts";
import type { Query } from "../../../text/bytes.ts";
import { HISTORY_PAGE_ITEMS } from "../data/limits.ts";
import { noteWrite, readAll } from "../data/store.ts";
import { readKeys } from "../data/transactions.ts";
import type { Cluster, StoredKey, Write } from "./cluster.ts";

export const stored = ({ key, value = "", lease, revision }: Entry): StoredKey => ({
  key,
  value,
  lease,
  modRevision: revision,
});

function operationOf({ key, value, lease }: Write) {
  if (value === null) return bytesField("delete", key);
  // As JSON escapes, control characters could make a value exceed the limit on the body size.
  const content = /[^\t\n\r -\uffff]/.test(value)
    ? { valueBase64: toBase64(value) }
    : bytesField("value", value);
  return { ...bytesField("put", key), ...content, ...(lease !== null && { lease }) };
}

/** @param progress - called after each response. */
export function plainApi(signal: AbortSignal, progress = () => {}): Cluster {
  const send = <Result>(method: string, path: string, options: RequestOptions) =>
    call<Result>(method, path, { signal, ...options }).finally(progress);
  const list = <Result>(path: string, query: Query) =>
    send<Result>("GET", path, { query: { permitted: true, ...query } });
  const probe = (query: Query) => list<RangePage>("range", { ...query, limit: 1, values: false });
  const written = <Result extends { revision: number }>(result: Result | null) => {
    if (result !== null) noteWrite(result.revision);
    return result;
  };
  return {
    revision: async () => (await probe({})).revision,
    async read(keys) {
      const names = keys.map(({ key }) => key);
      const entries = await readKeys(names, signal, (options) => send("POST", "txn", options));
      return names.map((key) => (entries.has(key) ? stored(entries.get(key)!) : undefined));
    },
    async range(prefix, revision) {
      const { entries } = await readAll(prefix, revision, (query) => list("range", query));
      return entries.map(stored);
    },
    wasEmpty: async (prefix, revision) => (await probe({ prefix, revision })).entries.length === 0,
    async version(key, revision) {
      const query = { key, before: revision + 1, limit: 1 };
      const [change] = (await send<{ changes: Change[] }>("GET", "history", { query })).changes;
      return change?.type === "put" && change.revision === revision ? stored(change) : undefined;
    },
    async timeline(query) {
      const { changes, cursor } = await list<{ changes: Change[]; cursor: string | null }>(
        "timeline",
        { ...query, previous: true, limit: HISTORY_PAGE_ITEMS },
      );
      const items = changes.map((change) => ({
        key: change.key,
        revision: change.revision,
        past: change.previous ? stored(change.previous) : undefined,
        result: change.type === "put" ? stored(change) : undefined,
      }));
      return { items, cursor };
    },
    async deleted(prefix, deletedAt, cursor) {
      const query = { prefix, deletedAt, cursor, limit: HISTORY_PAGE_ITEMS };
      const page = await list<Pick<RangePage, "entries" | "cursor">>("deleted-keys", query);
      return { items: page.entries.map(stored), cursor: page.cursor };
    },
    isLeaseAlive: async (id) =>
      (await orNull(send("GET", `leases/${id}`, {}), "LeaseNotFound")) !== null,
    async write(writes) {
      const json = {
        if: writes.map(({ key, modRevision }) => ({
          ...bytesField("key", key),
          revision: modRevision,
        })),
        do: writes.map(operationOf),
      };
      const response = send<{ revision: number }>("POST", "txn", { json });
      return written(await orNull(response, "TransactionFailed"))?.revision ?? null;
    },
    async deletePrefix(prefix, unchangedSince) {
      const query = { prefix, unchangedSince };
      const response = send<{ revision: number; deleted: number }>("DELETE", "range", { query });
      return written(await orNull(response, "PreconditionFailed"));
    },
    now: Date.now,
  };
}
