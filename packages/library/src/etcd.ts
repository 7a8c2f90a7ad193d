/** The client that programs use: one for a process and a cluster. */

import { Client, findEndpoints } from "@kvorum/client";
import { Accounts } from "./accounts.ts";
import { Cluster } from "./cluster.ts";
import { textCodec } from "./codecs.ts";
import { createClient } from "./create-client.ts";
import { KeySpace } from "./keys.ts";
import { Maintenance } from "./maintenance.ts";
import type { EtcdOptions } from "./options.ts";
import { type Shared, Store } from "./store.ts";

export class Etcd extends Store<string> {
  readonly #client: Client;

  /**
   * Connects when the first call is made.
   *
   * @param options - endpoints, or everything; by default `localhost:2379`.
   */
  constructor(options?: string | readonly string[] | EtcdOptions);
  /** @internal Wraps an existing client, such as the in-process client of an extension. */
  constructor(client: Client);
  constructor(options: string | readonly string[] | EtcdOptions | Client = {}) {
    const isClient = options instanceof Client;
    const all = isClient ? {} : isEndpoints(options) ? { endpoints: options } : options;
    const client = isClient ? options : createClient(all);
    const ports = { clock: client.clock, timers: client.timers };
    const shared: Shared = { client, ports };
    super(shared, new KeySpace().below(all.namespace ?? ""), textCodec);
    this.#client = client;
  }

  /**
   * A client of the cluster whose members DNS names in the SRV records `_etcd-client-ssl._tcp` and
   * `_etcd-client._tcp` of a domain.
   */
  static async discover(
    domain: string,
    options: Omit<EtcdOptions, "endpoints"> & { readonly serviceName?: string } = {},
  ): Promise<Etcd> {
    const { serviceName: suffix = "", ...rest } = options;
    const { endpoints, errors } = await findEndpoints(domain, { suffix });
    if (endpoints.length > 0) return new Etcd({ ...rest, endpoints });
    throw new Error(`no etcd found in DNS below ${domain}: ${errors.join("; ")}`);
  }

  get cluster(): Cluster {
    return new Cluster(this.#client);
  }

  get maintenance(): Maintenance {
    return new Maintenance(this.#client);
  }

  /** Users, roles and permissions. */
  get auth(): Accounts {
    return new Accounts(this.#client, this.keySpace);
  }

  /** The client below, for calls that this class has no name for. */
  get client(): Client {
    return this.#client;
  }

  /** Ends all calls, watches and leases of all views. Leases are not revoked: they run out. */
  close(): void {
    this.#client.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

function isEndpoints(options: unknown): options is string | readonly string[] {
  return typeof options === "string" || Array.isArray(options);
}
