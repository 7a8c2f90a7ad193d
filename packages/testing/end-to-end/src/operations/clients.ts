/** The clients that keep working during the jobs, and their record of what the cluster has promised. */

import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { SeededRandom } from "@kvorum/base";
import { type Etcd, Queue, type Registration, ServiceRegistry } from "@kvorum/library";
import { APIS, APP, type Api, Caller, GATEWAY, isRejection } from "./apis.ts";
import type { Member } from "./cluster.ts";
import { consulLock, LockClient, leaderKey, mutex } from "./locks.ts";

export const WRITES = `${APP}writes/`;
const PAUSE_MS = 300;
/** A member responds to a denied request after this time, even if its record is not yet written. */
const AUDIT_WAIT_MS = 1000;

export interface Write {
  readonly key: string;
  readonly revision: number;
  readonly sentAtMs: number;
  readonly acknowledgedAtMs: number;
}

export interface Intruder {
  readonly name: string;
  readonly caller: Caller;
  /** Default: all. */
  readonly apis?: readonly Api[];
  /** The last release does not audit the denials of this intruder. */
  readonly isAuditNew?: boolean;
}

export class Clients {
  readonly app = new Caller("cluster/clients/app/app");
  /** The application's gRPC client, with the endpoints of all members. */
  readonly etcd: Etcd;
  /** The acknowledged writes. Each key is written once, with its name as the value. */
  writes: Write[] = [];
  /** The watcher's copy of the written keys, with their revisions. */
  watched = new Map<string, number>();
  readonly locks: readonly LockClient[];
  /** The items that were pushed to the queue and have not been delivered. */
  readonly undelivered = new Set<string>();
  readonly intruders = new Set<Intruder>();
  /** The denied requests that have not yet been found in the audit log. */
  denials: { readonly member: Member; readonly tag: string }[] = [];
  /** Rejects if a client sees a violation. */
  readonly violation = Promise.withResolvers<never>();
  readonly #members: readonly Member[];
  readonly #random: SeededRandom;
  #nextId = 0;

  constructor(members: readonly Member[], random: SeededRandom) {
    this.#members = members;
    this.#random = random;
    this.etcd = this.app.grpc(...members);
    const anyMember = (): Member => this.#anyMember();
    const locks = [
      leaderKey(this.app, anyMember),
      consulLock(this.app, anyMember),
      mutex(this.etcd),
    ];
    this.locks = locks.map((lock) => new LockClient(lock));
  }

  /** Starts the clients, which run until the process exits. */
  start(): void {
    for (const api of APIS) this.#repeat(api.name, () => this.write(api, this.#anyMember()));
    for (const client of this.locks) this.#repeat(client.lock.name, () => client.step());
    this.#repeat("watcher", () => this.#watch());
    this.#startQueue();
    this.#startRegistration();
    const browser = new Caller("cluster/clients/app/app", { origin: "https://example.com" });
    this.intruders
      .add({ name: "a caller without a user", caller: new Caller("cluster/clients/web/web") })
      .add({ name: "a web page", caller: browser, apis: [GATEWAY], isAuditNew: true });
    this.#repeat("intruder", async () => {
      const intruder = this.#random.pick([...this.intruders]);
      await this.intrude(intruder, this.#random.pick(intruder.apis ?? APIS), this.#anyMember());
    });
  }

  async write(api: Api, member: Member): Promise<Write> {
    const key = `${WRITES}${this.#nextId++}-${api.name}-${member.name}`;
    const sentAtMs = Date.now();
    const revision = await api.put(this.app, member, key, JSON.stringify(key));
    const write = { key, revision, sentAtMs, acknowledgedAtMs: Date.now() };
    this.writes.push(write);
    return write;
  }

  /** Sends one request that must fail. */
  async intrude(intruder: Intruder, api: Api, member: Member): Promise<void> {
    const tag = `${APP}secret/${this.#nextId++}-${api.name}`;
    const mustAudit = member.isCurrent || !intruder.isAuditNew;
    const startMs = performance.now();
    try {
      const { caller } = intruder;
      await (this.#random.chance(1, 2)
        ? api.get(caller, member, tag)
        : api.put(caller, member, tag, "1"));
    } catch (error) {
      const isPrompt = performance.now() - startMs < AUDIT_WAIT_MS;
      if (isRejection(error) && mustAudit && isPrompt) this.denials.push({ member, tag });
      return;
    }
    // A job may have readmitted the caller while the request was in flight.
    assert.ok(!this.intruders.has(intruder), `${intruder.name} got in at ${member.name}: ${tag}`);
  }

  #anyMember(): Member {
    return this.#random.pick(this.#members);
  }

  /** A failed request is expected during a job. The checks afterwards require every client to succeed. */
  #repeat(name: string, step: () => Promise<unknown>): void {
    const loop = async (): Promise<never> => {
      for (; ; await sleep(PAUSE_MS)) {
        await step().catch((error: unknown) => {
          if (error instanceof assert.AssertionError || error instanceof TypeError) throw error;
          appendFileSync("clients.log", `${new Date().toISOString()} ${name}: ${String(error)}\n`);
        });
      }
    };
    loop().catch(this.violation.reject);
  }

  /** Lists the keys and follows their changes, until the watch fails as after a compaction. */
  async #watch(): Promise<void> {
    const range = { prefix: WRITES };
    let { entries, revision } = await this.etcd.list(range);
    this.watched = new Map(entries.map((entry) => [entry.key, entry.revision]));
    for await (const change of this.etcd.watch(range, { from: revision + 1 })) {
      assert.ok(change.revision > revision, `the watcher got ${change.revision} after ${revision}`);
      revision = change.revision;
      this.watched.set(change.key, revision);
    }
  }

  #startQueue(): void {
    const queue = new Queue(this.etcd, `${APP}queue`);
    const delivered = new Set<string>();
    this.#repeat("producer", async () => {
      // On a loaded host, the worker is slower than the producer.
      if (this.undelivered.size >= 3) return;
      const item = `item-${this.#nextId++}`;
      await queue.push(item);
      if (!delivered.has(item)) this.undelivered.add(item);
    });
    this.#repeat("worker", async () => {
      for await (const item of queue.take()) {
        delivered.add(item.value);
        this.undelivered.delete(item.value);
        await item.ack();
      }
    });
  }

  #startRegistration(): void {
    const registry = new ServiceRegistry(this.etcd);
    const checks = [{ type: "ttl", ttlSeconds: 30 } as const];
    let registration: Registration | undefined;
    this.#repeat("registration", async () => {
      registration ??= await registry.register("web", { address: "127.0.0.1:8080" }, { checks });
      await registration.beat();
      await sleep(1000);
    });
  }
}
