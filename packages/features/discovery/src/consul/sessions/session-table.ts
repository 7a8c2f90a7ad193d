import { assertFeature } from "@kvorum/base";
import type { KeyUpdate } from "@kvorum/catalog";
import { MultiMap } from "../../member/multi-map.ts";
import { SESSIONS_PREFIX } from "./keys.ts";
import { type StoredSession, storedSession } from "./session.ts";

export const byId = (a: StoredSession, b: StoredSession): number => (a.id < b.id ? -1 : 1);

/** The sessions of the cluster, in memory. A `ViewFollower` calls the loading methods. */
export class SessionTable {
  readonly needsReload = false;
  /** The revision of the last change to a session or to the index floor. It is 0 until the table is loaded. */
  revision = 0;
  readonly #sessions = new Map<string, StoredSession>();
  readonly #byNode = new MultiMap<StoredSession>();
  readonly #byOwner = new MultiMap<StoredSession>();
  readonly #listeners = new Set<(ids: readonly string[] | null) => void>();
  #sorted: readonly StoredSession[] | null = null;

  get size(): number {
    return this.#sessions.size;
  }

  get(id: string): StoredSession | undefined {
    return this.#sessions.get(id);
  }

  all(): Iterable<StoredSession> {
    return this.#sessions.values();
  }

  /** All sessions, sorted by ID. Returns the same array until a session changes. */
  sorted(): readonly StoredSession[] {
    return (this.#sorted ??= [...this.all()].sort(byId));
  }

  ofNode(node: string): ReadonlySet<StoredSession> {
    return this.#byNode.get(node);
  }

  ofOwner(user: string): ReadonlySet<StoredSession> {
    return this.#byOwner.get(user);
  }

  /**
   * Calls `listener` with the IDs of the sessions that were created or removed. It gets null after
   * a load, which may have missed sessions that no longer exist. Returns a function that
   * unsubscribes.
   */
  subscribe(listener: (ids: readonly string[] | null) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  revisionOfKey(key: string): number {
    return this.#sessions.get(key.slice(SESSIONS_PREFIX.length))?.revision ?? 0;
  }

  startLoad(): void {}

  apply(updates: Iterable<KeyUpdate>, revision: number): void {
    const ids: string[] = [];
    let hasChanged = false;
    for (const { key, entry } of updates) {
      hasChanged = true;
      if (!key.startsWith(SESSIONS_PREFIX)) continue;
      const id = key.slice(SESSIONS_PREFIX.length);
      this.#set(id, entry && storedSession(id, entry.valueBytes, entry));
      ids.push(id);
    }
    if (this.revision > 0 && hasChanged) this.#notify(ids, revision);
  }

  finishLoad(found: ReadonlySet<string>, revision: number): void {
    for (const id of this.#sessions.keys())
      if (!found.has(SESSIONS_PREFIX + id)) this.#set(id, null);
    this.#notify(null, revision);
  }

  #notify(ids: readonly string[] | null, revision: number): void {
    this.revision = Math.max(this.revision, revision);
    for (const listener of [...this.#listeners]) listener(ids);
  }

  #set(id: string, session: StoredSession | null): void {
    const index = (one: StoredSession, isPresent: boolean): void => {
      this.#byNode.update(one.node, one, isPresent);
      this.#byOwner.update(one.owner, one, isPresent);
    };
    this.#sorted = null;
    const previous = this.#sessions.get(id);
    if (previous !== undefined) index(previous, false);
    if (session === null) this.#sessions.delete(id);
    else index(this.#sessions.set(id, session).get(id)!, true);
    assertFeature(
      this.#byNode.size === this.size && this.#byOwner.size === this.size,
      "the session indexes do not match the sessions",
    );
  }
}
