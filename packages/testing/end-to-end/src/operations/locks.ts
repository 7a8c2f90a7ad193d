/** Three kinds of lock, and a client that passes a lock from one holder to the next. */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type Etcd, Mutex } from "@kvorum/library";
import { APP, type Caller, consulKey, unlessNotFound } from "./apis.ts";
import type { Member } from "./cluster.ts";

/** Longer than most outages, so that the drill sees a lock that a restore has returned. */
const TTL_SECONDS = 60;

/** A lease or session that tries to take the lock once. */
interface Contender {
  readonly id: string;
  take(): Promise<boolean>;
  renew?(): Promise<unknown>;
  release(): Promise<unknown>;
}

export interface Lock {
  readonly name: string;
  /** Whether `take` waits for the holder. */
  readonly hasQueue?: boolean;
  /** The ID of the contender that holds the lock. */
  holder(): Promise<string | undefined>;
  newContender(): Promise<Contender>;
}

/** A leader key as Patroni uses it: created through the gateway, with the holder's name and lease. */
export function leaderKey(caller: Caller, anyMember: () => Member): Lock {
  const key = btoa(`${APP}leader`);
  const call = <Body>(path: string, body: object) =>
    caller.http<Body>("POST", `${anyMember().url}/v3/${path}`, body);
  return {
    name: "the leader key",
    async holder() {
      const { kvs } = await call<{ kvs?: [{ value: string }] }>("kv/range", { key });
      return kvs && atob(kvs[0].value);
    },
    async newContender() {
      const { ID } = await call<{ ID: string }>("lease/grant", { TTL: TTL_SECONDS });
      const id = `node-${ID}`;
      const create = {
        compare: [{ key, target: "CREATE", create_revision: 0 }],
        success: [{ request_put: { key, value: btoa(id), lease: ID } }],
      };
      return {
        id,
        take: async () => (await call<{ succeeded?: true }>("kv/txn", create)).succeeded ?? false,
        renew: () => call("lease/keepalive", { ID }),
        release: () => call("lease/revoke", { ID }).catch(unlessNotFound),
      };
    },
  };
}

export function consulLock(caller: Caller, anyMember: () => Member): Lock {
  const path = `kv/${consulKey(APP)}session-lock`;
  const call = <Body>(method: string, route: string, body?: unknown) =>
    caller.http<Body>(method, `${anyMember().consulUrl}/v1/${route}`, body);
  return {
    name: "the Consul lock",
    async holder() {
      const entries = await call<[{ Session?: string }]>("GET", path).catch(unlessNotFound);
      return entries?.[0].Session;
    },
    async newContender() {
      // A session lasts twice its TTL.
      const session = { TTL: `${TTL_SECONDS / 2}s`, LockDelay: "1ms", Checks: [] };
      const { ID: id } = await call<{ ID: string }>("PUT", "session/create", session);
      return {
        id,
        take: () => call<boolean>("PUT", `${path}?acquire=${id}`, id),
        renew: () => call("PUT", `session/renew/${id}`),
        release: () => call("PUT", `session/destroy/${id}`),
      };
    },
  };
}

export function mutex(etcd: Etcd): Lock {
  const name = `${APP}mutex`;
  return {
    name: "the mutex",
    hasQueue: true,
    async holder() {
      const entries = await etcd.getAll({ prefix: `${name}/` });
      return entries.toSorted((a, b) => a.createRevision - b.createRevision)[0]?.lease?.toString();
    },
    async newContender() {
      const lease = await etcd.lease(TTL_SECONDS);
      return {
        id: lease.id.toString(),
        take: async () => (await new Mutex(etcd, name).acquire({ lease, timeoutMs: 5000 })).isHeld,
        release: () => lease.release(),
      };
    },
  };
}

export class LockClient {
  /** The IDs of the contenders that have held the lock, in order. */
  readonly holders: string[] = [];
  /** Set by the drill, and cleared once a new contender holds the lock. */
  handover: "successor waits" | "successor comes later" | null = null;
  readonly lock: Lock;
  /** The holder, and the contenders whose last request has an unknown outcome. */
  readonly #contenders = new Set<Contender>();
  #current: Contender | null = null;

  constructor(lock: Lock) {
    this.lock = lock;
  }

  /** Checks the holder, and then renews the lock or passes it on. */
  async step(): Promise<void> {
    const former = this.holders.slice(0, -1);
    const holder = await this.lock.holder();
    const message = `${this.lock.name} has returned to its former holder ${holder}`;
    assert.ok(holder === undefined || !former.includes(holder), message);
    if (this.#current !== null && holder === this.#current.id && this.handover === null) {
      await this.#current.renew?.();
      return;
    }
    const { handover } = this;
    const previous = [...this.#contenders];
    const releaseAll = async (): Promise<void> => {
      for (const contender of previous) {
        await contender.release();
        this.#contenders.delete(contender);
      }
    };
    const next = await this.lock.newContender();
    this.#contenders.add(next);
    this.#current = null;
    const waits = this.lock.hasQueue && handover === "successor waits";
    const [isTaken] = waits
      ? await Promise.all([next.take(), sleep(200).then(releaseAll)])
      : [await releaseAll().then(() => next.take())];
    if (!isTaken) return;
    this.holders.push(next.id);
    this.#current = next;
    if (handover !== null) this.handover = null;
  }
}
