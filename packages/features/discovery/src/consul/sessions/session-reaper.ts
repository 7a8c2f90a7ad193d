/**
 * Invalidates the sessions whose checks fail, and releases the locks of sessions that no longer
 * exist. Every member that serves the Consul API does this. Each step is a conditional transaction,
 * so members can work concurrently, and one can finish what another has started.
 */

import { type Caller, Calls, intersect, isProblem, keyAfter, ofPrefix } from "@kvorum/feature-kit";
import type { ViewFollower } from "@kvorum/library/catalog";
import type { Init, etcdserverpb as pb } from "@kvorum/proto";
import type { ExtensionHost } from "@kvorum/server/extension";
import { kv, lease as leases, pause } from "@kvorum/transport";
import { VisibleCatalog } from "../../member/api/visible-catalog.ts";
import { decodeEntry, encodeContent } from "../kv/entry.ts";
import { isUnchanged, Snapshot } from "../kv/snapshot.ts";
import { MAX_LOCK_DELAY_MS, MIN_LOCK_DELAY_MS, RELEASE_RETRY_MS } from "../limits.ts";
import { LOCKS_PREFIX, lockDelayKey, locksPrefix, sessionKey } from "./keys.ts";
import {
  checkIdsOf,
  decodeLock,
  decodeSession,
  SERF_CHECK,
  type StoredSession,
} from "./session.ts";
import { NodeChecks } from "./session-checks.ts";
import type { SessionTable } from "./session-table.ts";

/** How many sessions are cleaned up concurrently. */
const BATCH_SIZE = 32;

export class SessionReaper {
  readonly #host: ExtensionHost;
  readonly #table: SessionTable;
  readonly #catalog: ViewFollower;
  readonly #calls: Calls;
  /** The IDs of the sessions to destroy or to clean up after. */
  readonly #due = new Set<string>();
  /** The sessions that depend on the catalog, once the view is at least as new as they are. */
  readonly #watched = new WeakSet<StoredSession>();
  /** The deletions that clients are waiting for, by session ID. */
  readonly #requested = new Map<string, Promise<void>>();
  #needsScan = false;
  #wake = (): void => {};

  constructor(host: ExtensionHost, table: SessionTable, catalog: ViewFollower) {
    this.#host = host;
    this.#table = table;
    this.#catalog = catalog;
    this.#calls = new Calls(host, { identity: "system" });
    table.subscribe((ids) => {
      this.#needsScan ||= ids === null;
      for (const id of ids ?? Array.from(table.all(), (session) => session.id)) this.#onChange(id);
      this.#wake();
    });
    catalog.view.subscribe(({ instances, nodes }) => {
      const changed = instances.flatMap(({ previous }) => previous?.node ?? []);
      for (const node of new Set([...nodes, ...changed])) {
        const checks = this.#checksOf(node);
        for (const session of table.ofNode(node))
          if (this.#watched.has(session)) this.#check(session, checks);
      }
    });
    host.stopping.addEventListener("abort", () => this.#wake());
  }

  async run(): Promise<void> {
    const { log, stopping, timers } = this.#host;
    let lastError = "";
    while (!stopping.aborted) {
      if (!this.#needsScan && this.#due.size === 0) {
        await new Promise<void>((resolve) => (this.#wake = resolve));
        continue;
      }
      try {
        await this.#work();
        lastError = "";
      } catch (error) {
        const { message } = error as Error;
        if (message !== lastError && !stopping.aborted)
          log.warn("failed to release the locks of a Consul session; retrying", { error: message });
        lastError = message;
        await pause(RELEASE_RETRY_MS, stopping, timers);
      }
    }
  }

  /**
   * Deletes a session if it exists, and releases its locks.
   * @param sender - the client that requested the deletion. The later steps are cleanup.
   * @throws Problem
   */
  async destroy(id: string, sender: Caller["sender"]): Promise<void> {
    const done = this.#destroy(id, sender);
    this.#requested.set(id, done);
    await done.finally(() => this.#requested.delete(id));
  }

  async #destroy(id: string, sender?: Caller["sender"]): Promise<void> {
    const key = sessionKey(id);
    const calls = new Calls(this.#host, { identity: "system", sender });
    const read = () => new Snapshot(calls).read(key);
    // Revoking the lease also deletes the key.
    const lease = read()?.lease ?? 0n;
    if (lease !== 0n) await revoke(calls, lease);
    if (read() !== null) await calls.call(kv.deleteRange, { key });
    while (await this.#releaseNext(id));
  }

  #onChange(id: string): void {
    const session = this.#table.get(id);
    if (session === undefined) this.#due.add(id);
    else if (session.needsAgent || checkIdsOf(session).some((check) => check !== SERF_CHECK)) {
      void this.#catalog.reaches(session.revision, this.#host.stopping).then((isCurrent) => {
        if (!isCurrent) return;
        this.#watched.add(session);
        this.#check(session, this.#checksOf(session.node));
      });
    }
  }

  #checksOf(node: string): NodeChecks {
    return new NodeChecks(VisibleCatalog.complete(this.#catalog.view), node);
  }

  #check(session: StoredSession, checks: NodeChecks): void {
    const reason = checks.problemOf(session);
    if (reason === null || this.#host.stopping.aborted) return;
    this.#watched.delete(session);
    this.#host.log.info("invalidating a Consul session", { session: session.id, reason });
    this.#due.add(session.id);
    this.#wake();
  }

  async #work(): Promise<void> {
    if (this.#needsScan) {
      this.#needsScan = false;
      await this.#host.runSliced(this.#findOrphans()).catch((error: unknown) => {
        this.#needsScan = true;
        throw error;
      });
    }
    const batch = this.#due.values().take(BATCH_SIZE).toArray();
    const outcomes = await Promise.allSettled(
      batch.map(async (id) => {
        this.#due.delete(id);
        // Racing a request would propose each release twice. The request reports its own failure.
        await Promise.allSettled([this.#requested.get(id)]);
        // A session that fails goes to the end of the queue, so that it cannot block the others.
        await this.#destroy(id).catch((error: unknown) => {
          this.#due.add(id);
          throw error;
        });
      }),
    );
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  }

  /** Finds the locks of sessions that expired while no member was following the table. */
  *#findOrphans(): Generator<void, void, void> {
    const snapshot = new Snapshot(this.#calls);
    const all = ofPrefix(Buffer.from(LOCKS_PREFIX));
    for (let rest: typeof all | null = all; rest !== null; yield) {
      const key: Uint8Array | null = yield* snapshot.firstKey(rest);
      if (key === null) return;
      const id: string = Buffer.from(key).toString().slice(LOCKS_PREFIX.length).split("/")[0]!;
      const stored = snapshot.read(sessionKey(id));
      if (stored === null || decodeSession(stored.value) === null) this.#due.add(id);
      const next = [ofPrefix(locksPrefix(id)).end!, keyAfter(key)].sort(Buffer.compare)[1]!;
      rest = intersect(all, { start: next, end: null });
    }
  }

  /** Tries to release one lock of a deleted session. Returns false if it has none left. */
  async #releaseNext(id: string): Promise<boolean> {
    const snapshot = new Snapshot(this.#calls);
    const prefix = locksPrefix(id);
    const lockKey = await this.#host.runSliced(snapshot.firstKey(ofPrefix(prefix)));
    if (lockKey === null) return false;
    const lock = snapshot.read(lockKey)!;
    const key = lockKey.subarray(prefix.length);
    const stored = key.length === 0 ? null : snapshot.read(key);
    const entry = stored && decodeEntry(stored);
    const compare = [isUnchanged(lockKey, lock)];
    const success: Init<pb.RequestOp>[] = [{ requestDeleteRange: { key: lockKey } }];
    // The key may have been deleted, or overwritten through etcd's API, since it was locked.
    if (entry?.session === id) {
      const { behavior, lockDelayMs } = decodeLock(lock.value);
      compare.push(isUnchanged(key, stored));
      success.push(
        behavior === "delete"
          ? { requestDeleteRange: { key } }
          : { requestPut: { key, value: encodeContent({ ...entry, session: "" }) } },
      );
      if (lockDelayMs >= MIN_LOCK_DELAY_MS) {
        const TTL = Math.ceil(Math.min(lockDelayMs, MAX_LOCK_DELAY_MS) / 1000);
        const { ID } = await this.#calls.call(leases.grant, { TTL });
        success.push({ requestPut: { key: lockDelayKey(key), lease: ID } });
      }
    }
    await this.#calls.call(kv.txn, { compare, success });
    return true;
  }
}

async function revoke(calls: Calls, ID: bigint): Promise<void> {
  try {
    await calls.call(leases.revoke, { ID });
  } catch (error) {
    if (!isProblem(error, "LeaseNotFound")) throw error;
  }
}
