/**
 * Members that serve the catalog routes from one simulated log, in fake time. The follower, the view
 * and the routes are the real ones. Replication, watches and rendering have random delays.
 */

import { type SeededRandom, utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { CATALOG_ROOT, CatalogView, DEFAULT_LAYOUT } from "@kvorum/catalog";
import { CompactedError, type Etcd } from "@kvorum/library";
import { ViewFollower } from "@kvorum/library/catalog";
import type { ExtensionHost } from "@kvorum/server/extension";
import { pause } from "@kvorum/transport";
import { Wakeup } from "../../wakeup.ts";
import { BlockingQueries } from "../http/blocking.ts";
import { Query } from "../http/query.ts";
import type { ConsulRequest, Reply, Route } from "../http/route.ts";
import { IndexFloor } from "../model/index-floor.ts";
import { catalogRoutes } from "../routes/catalog.ts";
import { CatalogReader } from "../routes/catalog-reader.ts";

interface StoredKey {
  readonly keyBytes: Uint8Array;
  readonly valueBytes: Uint8Array;
  readonly value: string;
  readonly revision: number;
  readonly createRevision: number;
  readonly lease: null;
}

const FULL_PAGE = Array(500).fill({ keyBytes: utf8ToBytes(`${CATALOG_ROOT}unknown`) });

/** The state after one log entry. */
export interface State {
  readonly revision: number;
  readonly keys: ReadonlyMap<string, StoredKey>;
  /** The keys that the entry has written or deleted. */
  readonly changed: readonly string[];
  readonly authRevision: number;
  /** The prefixes that the only user may read, or null while auth is off. */
  readonly readable: readonly string[] | null;
}

export class SimulatedLog {
  readonly time = new FakeTime();
  readonly states: State[] = [
    { revision: 1, keys: new Map(), changed: [], authRevision: 1, readable: null },
  ];
  readonly members = new Set<SimulatedMember>();

  get last(): State {
    return this.states.at(-1)!;
  }

  /** Commits a transaction. A null value deletes its key. */
  write(values: Readonly<Record<string, string | null>>): void {
    const keys = new Map(this.last.keys);
    const revision = this.last.revision + 1;
    const changed = Object.keys(values).filter((key) => values[key] !== null || keys.has(key));
    for (const key of changed) {
      const value = values[key]!;
      const createRevision = keys.get(key)?.createRevision ?? revision;
      if (value === null) keys.delete(key);
      else
        keys.set(key, {
          keyBytes: utf8ToBytes(key),
          valueBytes: utf8ToBytes(value),
          value,
          revision,
          createRevision,
          lease: null,
        });
    }
    if (changed.length > 0) this.#append({ ...this.last, revision, keys, changed });
  }

  permit(readable: State["readable"]): void {
    this.#append({ ...this.last, changed: [], authRevision: this.last.authRevision + 1, readable });
  }

  #append(state: State): void {
    this.states.push(state);
    for (const member of this.members) member.replicate();
  }
}

/** The result of `ReplicaView.accessOf`. */
export function accessIn({ readable }: Pick<State, "readable">) {
  const permissions = readable?.map((prefix) => ({
    key: utf8ToBytes(prefix),
    rangeEnd: utf8ToBytes(`${prefix}\x7f`),
    read: true,
  }));
  return permissions === undefined ? null : { isRoot: false, permissions };
}

/** Sends a GET request for `url`, which is relative to `/v1/`. */
export async function get(
  routes: readonly Route[],
  host: object,
  url: string,
  signal: AbortSignal,
): Promise<Reply> {
  const [path = "", queryString] = url.split("?");
  const route = routes.find((one) =>
    one.path.endsWith("/") ? path.startsWith(one.path) : path === one.path,
  )!;
  return await route.handle({
    target: Buffer.from(path.slice(route.path.length)),
    query: new Query(queryString),
    isAnonymous: false,
    calls: { host, caller: {}, signal, throwIfCanceled: () => signal.throwIfAborted() },
    budget: { withPageSlot: (work: () => unknown) => work() },
  } as unknown as ConsulRequest);
}

export class SimulatedMember {
  /** The position of the last applied entry in the log. */
  position: number;
  /** While it is set, the member applies entries only for linearizable reads. */
  isLagging = false;
  readonly #log: SimulatedLog;
  readonly #random: SeededRandom;
  readonly #stop = new AbortController();
  readonly #listeners = new Set<() => void>();
  readonly #host: ExtensionHost;
  readonly #routes: Route[];
  /** A snapshot has replaced the entries up to this position. */
  #snapshotPosition = 0;

  constructor(log: SimulatedLog, random: SeededRandom, position: number) {
    this.#log = log;
    this.#random = random;
    this.position = position;
    this.#host = this.#createHost();
    const etcd = this.#createClient();
    const follower = new ViewFollower(etcd, new CatalogView(DEFAULT_LAYOUT), { inOrder: true });
    const floor = new IndexFloor(this.#host, etcd);
    const blocking = new BlockingQueries(log.time, floor);
    this.#routes = catalogRoutes(new CatalogReader(this.#host, follower, blocking, floor));
    void follower.run(this.#stop.signal);
    log.members.add(this);
    this.replicate();
  }

  /** Resolves with null if the member stops first. */
  async get(url: string): Promise<Reply | null> {
    const signal = AbortSignal.any([this.#stop.signal]);
    try {
      return await get(this.#routes, this.#host, url, signal);
    } catch (error) {
      if (signal.aborted) return null;
      throw error;
    }
  }

  replicate(): void {
    const position = this.#log.states.length - 1;
    void this.#delay().then(() => this.isLagging || this.#apply(position));
  }

  installSnapshot(): void {
    this.#snapshotPosition = this.#log.states.length - 1;
    this.#apply(this.#snapshotPosition);
  }

  stop(): void {
    this.#log.members.delete(this);
    this.#stop.abort();
  }

  get #state(): State {
    return this.#log.states[this.position]!;
  }

  #apply(position: number): void {
    this.position = Math.max(this.position, position);
    for (const listener of this.#listeners) listener();
  }

  #delay(): Promise<void> {
    const delayMs = this.#random.below(this.#random.chance(1, 8) ? 40 : 3);
    return new Promise((resolve) => this.#log.time.after(delayMs, resolve));
  }

  async #catchUp(): Promise<null> {
    const position = this.#log.states.length - 1;
    await this.#delay();
    this.#apply(position);
    return null;
  }

  #createHost(): ExtensionHost {
    const state = (): State => this.#state;
    return {
      timers: this.#log.time,
      stopping: this.#stop.signal,
      onApplied: (listener: () => void) => this.#listeners.add(listener),
      run: (_name: string, task: () => Promise<void>) => queueMicrotask(() => void task()),
      runSliced: async (job: Iterator<unknown>) => {
        for (;;) {
          if (this.#random.chance(1, 3)) await this.#delay();
          const { done, value } = job.next();
          if (done) return value;
        }
      },
      replica: {
        get revision() {
          return state().revision;
        },
        get authRevision() {
          return state().authRevision;
        },
        get isAuthEnabled() {
          return state().readable !== null;
        },
        expectsLeader: true,
        status: () => ({ isLearner: false }),
        whenLeaderLost: () => () => {},
        readIndex: () => this.#catchUp(),
        accessOf: async () => accessIn(state()),
      },
    } as unknown as ExtensionHost;
  }

  #createClient(): Etcd {
    const log = this.#log;
    type Put = readonly [{ readonly put: string; readonly value: string }];
    return {
      ports: { timers: log.time },
      closing: this.#stop.signal,
      list: async () => ({ revision: this.#state.revision }),
      scan: ({ prefix }: { prefix: string }, { revision }: { revision: number }) =>
        this.#scan(prefix, revision),
      follow: (
        { prefix }: { prefix: string },
        revision: number,
        { signal }: { signal: AbortSignal },
      ) => this.#watch(prefix, revision, signal),
      transaction: async (txn: { readonly do?: Put; readonly else: Put }) => {
        await pause(this.#random.pick([0, 10, 200]), this.#stop.signal, log.time);
        if (this.#stop.signal.aborted) return;
        const [{ put, value }] = txn.do ?? txn.else;
        if (txn.do || log.last.keys.get(put)?.value !== value) log.write({ [put]: value });
        await this.#catchUp();
      },
    } as unknown as Etcd;
  }

  async *#scan(prefix: string, revision: number) {
    await this.#delay();
    await pause(2, this.#stop.signal, this.#log.time);
    for (const [key, entry] of this.#log.states.find((one) => one.revision === revision)!.keys)
      if (key.startsWith(prefix)) yield entry;
    // A load applies full pages as they arrive.
    if (prefix === CATALOG_ROOT) yield* FULL_PAGE;
  }

  #watch(prefix: string, after: number, signal: AbortSignal) {
    const { states, time } = this.#log;
    const wakeup = new Wakeup(time);
    const notify = (): void => wakeup.notify();
    let position = states.findLastIndex(({ revision }) => revision === after);
    let isProgressWanted = false;
    async function* revisions(this: SimulatedMember) {
      this.#listeners.add(notify);
      try {
        for (; !signal.aborted; await wakeup.wait(signal)) {
          await this.#delay();
          while (position < this.position) {
            if (position < this.#snapshotPosition) throw new CompactedError(this.#state.revision);
            const { changed, keys, revision } = states[++position]!;
            const changes = changed
              .filter((key) => key.startsWith(prefix))
              .map((key) =>
                keys.has(key)
                  ? { type: "put", entry: keys.get(key) }
                  : { type: "delete", keyBytes: utf8ToBytes(key) },
              );
            if (changes.length > 0) yield { revision, changes };
          }
          if (!isProgressWanted) continue;
          isProgressWanted = false;
          yield { revision: states[position]!.revision, changes: [] };
        }
      } finally {
        this.#listeners.delete(notify);
      }
    }
    return {
      revisions: revisions.bind(this),
      requestProgress: (): void => {
        // Like the server, ignore the request while the watch is behind.
        isProgressWanted ||= position >= this.position;
        notify();
      },
    };
  }
}
