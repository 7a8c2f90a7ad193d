/**
 * Runs a real etcd in the test's process: `await using etcd = await startEtcd()`. Members run the
 * production code, keep their data in memory and listen on free ports.
 */

import { aliased, checkArgument, checkOptions, must, type Schema } from "@kvorum/base/options";
import { freePorts } from "@kvorum/base/system";
import { Etcd, type EtcdOptions } from "@kvorum/library";
import { waitForCheckers } from "@kvorum/library/catalog";
import { ClientRelay } from "./client-relay.ts";
import { ElasticTime } from "./elastic-time.ts";
import { CLUSTER_STEP_MS, LONE_STEP_MS, MAX_MEMBERS } from "./limits.ts";
import { Links } from "./links.ts";
import { TestMember } from "./test-member.ts";

/** Options for `startEtcd()`. */
export interface TestEtcdOptions {
  /** The number of members, from 1 to 7. Default 1. */
  readonly members?: number;
  /** The client port of the first member; the others use the following ports. Default: free ports. */
  readonly port?: number;
  /** `etcd` flags for all members, without the leading dashes: `{ "max-txn-ops": 1000 }`. */
  readonly flags?: Readonly<Record<string, string | number | boolean>>;
  /** Receives each line of the members' logs. */
  readonly log?: (line: string) => void;
}

const schema: Schema = {
  options: {
    members: aliased(must.number, "nodes", "size", "count"),
    port: must.count,
    flags: aliased(must.object, "args"),
    log: must.function,
  },
};

/** Starts an in-memory cluster in this process, and resolves when it serves clients. */
export async function startEtcd(options: TestEtcdOptions = {}): Promise<TestEtcd> {
  checkOptions("startEtcd()", options, schema);
  const { members: count = 1, port = 0, flags = {}, log = null } = options;
  if (!Number.isInteger(count) || count < 1 || count > MAX_MEMBERS) {
    throw new TypeError(`a test cluster must have 1 to ${MAX_MEMBERS} members`);
  }
  const time = new ElasticTime();
  const links = new Links();
  const relays = Array.from({ length: count }, () => new ClientRelay());
  try {
    const clientPorts = await Promise.all(
      relays.map((relay, at) => relay.listen(port === 0 ? 0 : port + at)),
    );
    const names = relays.map((_, at) => (count === 1 ? "default" : `m${at + 1}`));
    const peerUrls = (await freePorts(count)).map((free) => `http://127.0.0.1:${free}`);
    const cluster = names.map((name, at) => `${name}=${peerUrls[at]}`).join(",");
    const members = names.map((name, at) => {
      links.know(name, peerUrls[at]!);
      return new TestMember({
        name,
        clientPort: clientPorts[at]!,
        relay: relays[at]!,
        time,
        links,
        log,
        flags: {
          name,
          "listen-peer-urls": peerUrls[at]!,
          "initial-advertise-peer-urls": peerUrls[at]!,
          "initial-cluster": cluster,
          ...flags,
        },
      });
    });
    const etcd = new TestEtcd({ members, relays, time, links });
    try {
      await Promise.all(members.map((member) => member.start()));
      return etcd;
    } catch (error) {
      await etcd.stop();
      throw error;
    }
  } catch (error) {
    await Promise.all(relays.map((relay) => relay.close()));
    throw error;
  }
}

/** A running test cluster; see `startEtcd()`. */
export class TestEtcd {
  /** The members, which can be stopped, started and paused individually. */
  readonly members: readonly TestMember[];
  readonly #relays: readonly ClientRelay[];
  readonly #time: ElasticTime;
  readonly #links: Links;
  readonly #clients = new Set<Etcd>();

  /** @internal */
  constructor(options: {
    members: readonly TestMember[];
    relays: readonly ClientRelay[];
    time: ElasticTime;
    links: Links;
  }) {
    this.members = options.members;
    this.#relays = options.relays;
    this.#time = options.time;
    this.#links = options.links;
  }

  /** The client URLs of all members. */
  get endpoints(): readonly string[] {
    return this.members.map(({ url }) => url);
  }

  /** The client URL of the first member. */
  get url(): string {
    return this.members[0]!.url;
  }

  /**
   * Creates a client that uses the endpoints of all members. The client is closed when the cluster
   * stops.
   */
  client(options: Omit<EtcdOptions, "endpoints"> = {}): Etcd {
    const client = new Etcd({ ...options, endpoints: this.endpoints });
    this.#clients.add(client);
    return client;
  }

  /**
   * Advances the members' clock, so that leases expire and elections time out. Clients still run on
   * real time, so a lease expires even if this process is keeping it alive.
   */
  async advance(durationMs: number): Promise<void> {
    checkArgument("advance()", "durationMs", durationMs, must.nonNegative);
    const stepMs = this.members.length === 1 ? LONE_STEP_MS : CLUSTER_STEP_MS;
    await this.#time.push(durationMs, stepMs);
  }

  /**
   * Partitions the members from each other: `partition(["m1"], ["m2", "m3"])`. Clients can still
   * reach all members.
   */
  partition(...groups: readonly (readonly string[])[]): void {
    for (const group of groups) checkArgument("partition()", "each group", group, must.strings);
    for (const name of groups.flat()) {
      if (!this.members.some((member) => member.name === name)) {
        throw new TypeError(`there is no member ${name}`);
      }
    }
    this.#links.divide(groups);
  }

  /** Removes all partitions. */
  heal(): void {
    this.#links.divide([]);
  }

  /**
   * Deletes all v3 and v2 keys, leases, v3 users and roles, and alarms. Revisions are not reset. With
   * `enable-catalog`, resolves once a member runs health checks again.
   */
  async reset(): Promise<void> {
    this.heal();
    using client = new Etcd({ endpoints: this.endpoints });
    const { auth, maintenance } = client;
    if (await auth.isEnabled()) {
      throw new Error("disable auth before reset(): the test server has no credentials");
    }
    await client.deleteAll({});
    for (const id of await client.leases()) {
      await client.revoke(id).catch((error: { code?: unknown }) => {
        // A checker revokes its own lease once its key is deleted.
        if (error.code !== "LeaseNotFound") throw error;
      });
    }
    for (const user of await auth.users()) await auth.deleteUser(user);
    for (const role of await auth.roles()) await auth.deleteRole(role);
    for (const alarm of await maintenance.alarms()) await maintenance.disarm(alarm);
    for (const member of this.members) await member.clearV2Keys();
    if (this.members.some(({ runsChecks }) => runsChecks))
      await waitForCheckers(client, (checkers) => checkers.length > 0);
  }

  /** Closes the clients and stops the members. Resolves when every socket is closed. */
  async stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    await Promise.all(this.members.map((member) => member.stop()));
    await Promise.all(this.#relays.map((relay) => relay.close()));
  }

  /** Calls `stop()` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}
