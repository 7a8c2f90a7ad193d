/**
 * Copies the instances of another cluster. A lock elects one importing agent per data center. The
 * copies share a lease, which is renewed only while they are known to be current. The copies
 * therefore survive a short outage but expire during a long one.
 */

import { setMaxListeners } from "node:events";
import {
  CatalogError,
  CatalogView,
  encodeImported,
  type ImportRecord,
  importKey,
  importLiveKey,
  importLockName,
  NODE_CHECKS,
  NODES_PREFIX,
  remotePrefix,
  SERVICES_PREFIX,
} from "@kvorum/catalog";
import { type Etcd, type LockHandle, Mutex, type Operation } from "@kvorum/library";
import { unlessDenied, ViewFollower } from "@kvorum/library/catalog";
import { ClientError, systemClock } from "@kvorum/transport";
import { Wakeup } from "../../wakeup.ts";
import { findLayout } from "../catalog-session.ts";
import type { ImportConfig } from "./config.ts";
import { abortWith, type Log, RetryableError, runTerms } from "./retry.ts";

/** The batch limits are below the defaults of --max-txn-ops and --max-request-bytes. */
const MAX_BATCH_OPERATIONS = 100;
const MAX_BATCH_BYTES = 512 * 1024;
const MAX_RENEWAL_INTERVAL_MS = 10_000;

export interface ImportOptions {
  readonly local: Etcd;
  readonly remote: Etcd;
  readonly config: ImportConfig;
  /** The position in the failover order. */
  readonly order: number;
  readonly log: Log;
}

/**
 * Runs until `signal` is aborted. The copies are left in place, so that another agent can take
 * over.
 */
export async function runImport(options: ImportOptions, signal: AbortSignal): Promise<void> {
  const { local, config, log } = options;
  const { datacenter } = config;
  await runTerms(`import of ${datacenter}`, signal, log, async (end) => {
    if ((await findLayout(local, "", { signal })).datacenter === datacenter)
      throw new CatalogError("Invalid", `${datacenter} is the name of the local data center`);
    const mutex = new Mutex(local, importLockName(datacenter));
    const copy = async (lock: LockHandle): Promise<void> => {
      abortWith(end, lock.signal);
      setMaxListeners(0, end.signal);
      await new ImportTerm(options, lock, end.signal).run();
    };
    await mutex.run(copy, { signal, timeoutMs: null }).catch((error: unknown) => {
      // Retry even if the password was rejected, because the remote cluster must not be able to
      // stop this agent.
      throw error instanceof ClientError ? new RetryableError(error.message) : error;
    });
  });
}

/** The work of one agent while it holds the lock. */
class ImportTerm {
  readonly #options: ImportOptions;
  readonly #lock: LockHandle;
  readonly #signal: AbortSignal;
  readonly #prefix: string;
  /** The values to write by key, with null for a deletion. */
  readonly #pending = new Map<string, string | null>();
  /**
   * The values of the stored copies that are attached to the current lease. Other stored keys map
   * to the empty string.
   */
  readonly #copies = new Map<string, string>();
  readonly #wakeup = new Wakeup();

  constructor(options: ImportOptions, lock: LockHandle, signal: AbortSignal) {
    this.#options = options;
    this.#lock = lock;
    this.#signal = signal;
    this.#prefix = remotePrefix(options.config.datacenter);
  }

  async run(): Promise<void> {
    const { local, remote, config, order } = this.#options;
    const key = importKey(config.datacenter);
    const value = JSON.stringify({ order } satisfies ImportRecord);
    if ((await local.get(key)) !== value) await this.#commit([{ put: key, value }]);
    const view = new CatalogView(await findLayout(remote, config.prefix, { signal: this.#signal }));
    view.subscribe(({ instances }) => {
      for (const { previous, current } of instances) {
        const { service, id } = (current ?? previous)!;
        if (service === NODE_CHECKS) continue;
        const value = current && encodeImported(current, view.nodeFactsOf(current));
        this.#pending.set(`${this.#prefix}${service}/${id}`, value);
      }
      this.#wakeup.notify();
    });
    // Listings that the remote cluster has itself imported are not under these prefixes, so they
    // are not copied.
    const prefixes = [
      view.layout.prefix,
      ...view.layout.readPrefixes,
      ...(await this.#statePrefixes()),
    ];
    const follower = new ViewFollower(remote, view, { prefixes });
    await Promise.all([follower.run(this.#signal), this.#copy(follower)]);
  }

  /** Both prefixes or neither, because the state of an instance depends on its node. */
  async #statePrefixes(): Promise<string[]> {
    const { remote, config, log } = this.#options;
    const prefixes = [SERVICES_PREFIX, NODES_PREFIX];
    for (const prefix of prefixes) {
      if ((await unlessDenied(remote.count({ prefix }, { signal: this.#signal }))) !== null)
        continue;
      log(
        `import of ${config.datacenter}: copying only listings, without read permission on ${prefix}`,
      );
      return [];
    }
    return prefixes;
  }

  async #copy(follower: ViewFollower): Promise<void> {
    const { local, config, log } = this.#options;
    const signal = this.#signal;
    if (!(await follower.reaches(1, signal))) return;
    const liveKey = importLiveKey(config.datacenter);
    const liveLease = (await local.entry(liveKey, { signal }))?.lease ?? null;
    const lease = await this.#continueLease(liveLease);
    for await (const copy of local.bytes().scan({ prefix: this.#prefix }, { signal })) {
      this.#copies.set(copy.key, copy.lease === lease ? Buffer.from(copy.value).toString() : "");
      if (!this.#pending.has(copy.key)) this.#pending.set(copy.key, null);
    }
    await this.#flush(lease);
    if (lease !== liveLease) await this.#commit([{ put: liveKey, value: "", lease }]);
    log(`import of ${config.datacenter}: ${this.#copies.size} instances are up to date`);

    const intervalMs = Math.min(MAX_RENEWAL_INTERVAL_MS, (config.ttlSeconds * 1000) / 3);
    let dueMs = systemClock.monotonicMs() + intervalMs;
    for (;;) {
      await this.#wakeup.wait(signal, Math.max(0, dueMs - systemClock.monotonicMs()));
      if (signal.aborted) return;
      if (systemClock.monotonicMs() >= dueMs) {
        await this.#renew(follower, lease);
        dueMs = systemClock.monotonicMs() + intervalMs;
      }
      await this.#flush(lease);
    }
  }

  /** Reuses the previous agent's lease if possible, which avoids rewriting every copy. */
  async #continueLease(existing: bigint | null): Promise<bigint> {
    const { local, config } = this.#options;
    const call = { signal: this.#signal };
    const info = existing === null ? null : await local.timeToLive(existing, call);
    if (info?.ttlSeconds === config.ttlSeconds && (await local.renewLease(existing!, call)))
      return existing!;
    return await local.expiringLease(config.ttlSeconds, call);
  }

  /**
   * Renews the lease after a linearizable read from the remote cluster. That read succeeds only if
   * the remote cluster has a leader.
   */
  async #renew(follower: ViewFollower, lease: bigint): Promise<void> {
    const { local, remote } = this.#options;
    const signal = this.#signal;
    const range = { prefix: follower.view.layout.prefix };
    const { revision } = await remote.list(range, { limit: 1, keysOnly: true, signal });
    if (!(await follower.reaches(revision, signal))) return;
    if (!(await local.renewLease(lease, { signal })))
      throw new RetryableError("the copies have expired");
  }

  async #flush(lease: bigint): Promise<void> {
    while (this.#pending.size > 0) {
      const operations: Operation[] = [];
      let bytes = 0;
      for (const [key, value] of this.#pending) {
        if (operations.length === MAX_BATCH_OPERATIONS || bytes > MAX_BATCH_BYTES) break;
        this.#pending.delete(key);
        if ((this.#copies.get(key) ?? null) === value) continue;
        if (value === null) this.#copies.delete(key);
        else this.#copies.set(key, value);
        operations.push(value === null ? { delete: key } : { put: key, value, lease });
        bytes += Buffer.byteLength(key + (value ?? ""));
      }
      if (operations.length > 0) await this.#commit(operations);
    }
  }

  /** Any failure ends this agent's term. The next term compares all copies again. */
  async #commit(operations: readonly Operation[]): Promise<void> {
    const { key, token } = this.#lock;
    const fenced = { if: [{ key, createRevision: token }], do: operations };
    const outcome = await this.#options.local.transaction(fenced, { signal: this.#signal });
    if (!outcome.succeeded) throw new RetryableError("the lock was lost");
  }
}
