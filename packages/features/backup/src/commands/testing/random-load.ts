/**
 * Sends a seeded mix of writes to a cluster with auth enabled, and records the state after each
 * step.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { SeededRandom } from "@kvorum/base";
import { Etcd } from "@kvorum/library";
import type { Cluster, ClusterMember } from "@kvorum/testkit";
import { auth, ClientError, kv, lease, maintenance } from "@kvorum/transport";
import { FIRST_LASTING_LEASE, type ObservedState, observeMember } from "./observed-state.ts";

export const ROOT = { user: "root", password: "pw" };

export class RandomLoad {
  /** By revision. */
  readonly states = new Map<number, ObservedState>();
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #clients = new Map<ClusterMember, Etcd>();
  #lastRevision = 1;
  #count = 0n;

  constructor(cluster: Cluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
  }

  clientOf(member: ClusterMember): Etcd {
    if (!this.#clients.has(member)) {
      this.#clients.set(
        member,
        new Etcd({ endpoints: [member.clientUrl], ...ROOT, timeoutMs: 60_000 }),
      );
    }
    return this.#clients.get(member)!;
  }

  async enableAuth(): Promise<void> {
    const etcd = new Etcd({ endpoints: [this.#cluster.up[0]!.clientUrl], timeoutMs: 60_000 });
    await etcd.auth.addUser(ROOT.user, ROOT.password);
    await etcd.auth.addRole("root");
    await etcd.auth.grantRole(ROOT.user, "root");
    await etcd.auth.enable();
    etcd.close();
  }

  /**
   * Runs `count` steps on `members`. Each step makes a few random writes, then makes a put and
   * records the resulting state.
   */
  async run(count: number, members: readonly ClusterMember[] = this.#cluster.up): Promise<void> {
    for (const goal = this.states.size + count; this.states.size < goal;) {
      const member = members[this.#random.below(members.length)]!;
      const etcd = this.clientOf(member);
      try {
        for (let i = this.#random.below(4); i >= 0; i--) await this.#write(etcd, member.clientUrl);
        const revision = await this.put(member);
        this.states.set(revision, await observeMember(etcd, member.clientUrl, revision));
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        // Random requests are often invalid, and fail during elections. The failures are logged too.
        await sleep(5);
      }
    }
  }

  async put(member: ClusterMember): Promise<number> {
    const request = { key: this.#key(), value: this.#random.bytes(this.#random.below(300)) };
    this.#lastRevision = (await this.clientOf(member).client.unary(kv.put, request))
      .header!.revision;
    return this.#lastRevision;
  }

  /** Returns the leader. `Cluster.leader()` cannot be used, because it sends no credentials. */
  async leader(): Promise<ClusterMember> {
    for (;;) {
      const { leader } = await this.clientOf(this.#cluster.up[0]!).client.unary(
        maintenance.status,
        {},
      );
      const member = this.#cluster.up.find(({ id }) => id === leader);
      if (member !== undefined) return member;
      await sleep(20);
    }
  }

  close(): void {
    for (const etcd of this.#clients.values()) etcd.close();
  }

  #key(): Buffer {
    return Buffer.from(`key/${this.#random.below(40)}`);
  }

  async #write({ client }: Etcd, url: string): Promise<unknown> {
    const random = this.#random;
    const ID = FIRST_LASTING_LEASE + BigInt(random.below(3));
    const name = `user${random.below(3)}`;
    const v2 = (method: string, query: string) =>
      fetch(`${url}/v2/keys/d${random.below(2)}/k${random.below(4)}?${query}`, { method }).then(
        (response) => response.text(),
      );
    const writes = [
      () => client.unary(kv.deleteRange, { key: this.#key(), rangeEnd: this.#key() }),
      () =>
        client.unary(kv.txn, {
          compare: [{ key: this.#key(), version: 0n }],
          success: [{ requestPut: { key: this.#key(), value: random.bytes(9) } }],
          failure: [{ requestDeleteRange: { key: this.#key() } }],
        }),
      async () => {
        await client.unary(lease.grant, { ID, TTL: 3600 + random.below(100) });
        await client.unary(kv.put, { key: this.#key(), lease: ID });
      },
      () => client.unary(lease.revoke, { ID }),
      async () => {
        await client.unary(lease.grant, { ID: ++this.#count, TTL: 1 });
        await client.unary(kv.put, {
          key: Buffer.from(`expiring/${this.#count}`),
          lease: this.#count,
        });
      },
      () => client.unary(auth.userAdd, { name, password: "secret" }),
      () => client.unary(auth.userDelete, { name }),
      () => client.unary(auth.userGrantRole, { user: name, role: "root" }),
      () =>
        client.unary(kv.compact, { revision: Math.max(1, this.#lastRevision - random.below(30)) }),
      () => v2("PUT", `value=${random.below(1000)}`),
      () => v2("PUT", `value=${random.below(1000)}&ttl=3600`),
      () => v2("DELETE", ""),
    ];
    return writes[random.below(writes.length)]!();
  }
}
