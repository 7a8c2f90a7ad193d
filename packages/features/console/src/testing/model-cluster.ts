/** A cluster in memory, for the tests of operations. Its pages and transactions are tiny. */

import { guardOf } from "@kvorum/key-formats/planner";
import { Problem } from "../api/problem.ts";
import type { Cluster, PastWrite, StoredKey, Write } from "../pages/keys/operations/cluster.ts";
import type { Journal, Operation } from "../pages/keys/operations/journal.ts";

const PAGE_ITEMS = 3;
const MAX_WRITES = 4;

const rejection = (code: string) =>
  new Problem({ code, status: 400, title: code, outcome: "did not happen" });
const byKey = (a: { key: string }, b: { key: string }) =>
  Number(a.key > b.key) - Number(a.key < b.key);

function pageOf<Item>(items: readonly Item[], cursorOf: (item: Item) => string) {
  const page = items.slice(0, PAGE_ITEMS);
  return { items: page, cursor: items.length > PAGE_ITEMS ? cursorOf(page.at(-1)!) : null };
}

/** Stores JSON, like the browser. */
export function memoryJournal(): Journal {
  let json = "[]";
  return {
    read: (): Operation[] => JSON.parse(json),
    write(operations) {
      json = JSON.stringify(operations);
    },
  };
}

export class ModelCluster implements Cluster {
  /** Every write, oldest first, with the name of the client that made it. */
  readonly log: (PastWrite & { readonly author: string })[] = [];
  readonly expiredLeases = new Set<string>();
  current = 1;
  compactedAt = 0;
  time = 0;
  /** The author of the writes that arrive through the `Cluster` interface. */
  author = "console";

  /** Returns the keys at a revision. */
  state(revision = this.current): Map<string, StoredKey> {
    const entries = new Map<string, StoredKey>();
    for (const write of this.log) {
      if (write.revision > revision) break;
      if (write.result) entries.set(write.key, write.result);
      else entries.delete(write.key);
    }
    return entries;
  }

  values(revision?: number): Record<string, string> {
    return Object.fromEntries([...this.state(revision)].map(([key, { value }]) => [key, value]));
  }

  /** Makes one revision. Null deletes a key. */
  set(values: Record<string, string | null>, lease: string | null = null): number {
    return this.#commit(
      Object.entries(values).map(([key, value]) => ({ key, value, lease })),
      "other",
    );
  }

  revoke(lease: string): void {
    this.expiredLeases.add(lease);
    const attached = [...this.state().values()].filter((entry) => entry.lease === lease);
    this.set(Object.fromEntries(attached.map(({ key }) => [key, null])));
  }

  #commit(writes: readonly Omit<Write, "modRevision">[], author: string): number {
    const entries = this.state();
    const effective = writes.filter(({ key, value }) => value !== null || entries.has(key));
    if (effective.length > 0) this.current++;
    const revision = this.current;
    for (const { key, value, lease } of effective.toSorted(byKey)) {
      const result = value === null ? undefined : { key, value, lease, modRevision: revision };
      this.log.push({ key, revision, past: entries.get(key), result, author });
    }
    return revision;
  }

  #range(prefix: string, revision = this.current): StoredKey[] {
    if (revision < this.compactedAt) throw rejection("Compacted");
    return [...this.state(revision).values()]
      .filter(({ key }) => key.startsWith(prefix))
      .sort(byKey);
  }

  now = () => this.time;
  revision = async () => this.current;
  range = async (prefix: string, revision?: number) => this.#range(prefix, revision);
  wasEmpty = async (prefix: string, revision: number) => this.#range(prefix, revision).length === 0;
  isLeaseAlive = async (id: string) => !this.expiredLeases.has(id);

  read: Cluster["read"] = async (keys) => {
    const entries = this.state();
    return keys.map(({ key }) => entries.get(key));
  };

  version: Cluster["version"] = async (key, revision) => {
    const entry = this.state(Math.max(revision, this.compactedAt)).get(key);
    return entry?.modRevision === revision ? entry : undefined;
  };

  timeline: Cluster["timeline"] = async ({ prefix, before, cursor, values }) => {
    const shown = (entry: StoredKey | undefined) =>
      values || !entry ? entry : { ...entry, value: "" };
    const writes = this.log
      .map((write, at) => ({ ...write, at, past: shown(write.past), result: shown(write.result) }))
      .filter(({ key, revision }) => key.startsWith(prefix) && revision > this.compactedAt)
      .filter(({ at, revision }) =>
        cursor === undefined ? revision < before : at < Number(cursor),
      );
    return pageOf(writes.reverse(), ({ at }) => String(at));
  };

  deleted: Cluster["deleted"] = async (prefix, deletedAt, cursor = "") => {
    const lastWrite = (key: string) => this.log.findLast((write) => write.key === key)!;
    const entries = this.#range(prefix, deletedAt - 1).filter(({ key }) => {
      const { revision, result } = lastWrite(key);
      return key > cursor && revision === deletedAt && result === undefined;
    });
    return pageOf(entries, ({ key }) => key);
  };

  write: Cluster["write"] = async (writes) => {
    if (writes.length > MAX_WRITES) throw rejection("TooManyOps");
    if (new Set(writes.map(({ key }) => key)).size < writes.length) throw rejection("DuplicateKey");
    const entries = this.state();
    if (writes.some(({ key, modRevision }) => guardOf(entries.get(key)) !== modRevision))
      return null;
    if (writes.some(({ lease }) => this.expiredLeases.has(lease!)))
      throw rejection("LeaseNotFound");
    return this.#commit(writes, this.author);
  };

  deletePrefix: Cluster["deletePrefix"] = async (prefix, unchangedSince) => {
    const entries = this.#range(prefix);
    if (entries.some(({ modRevision }) => modRevision > unchangedSince)) return null;
    const writes = entries.map(({ key }) => ({ key, value: null, lease: null }));
    return { revision: this.#commit(writes, this.author), deleted: writes.length };
  };
}
