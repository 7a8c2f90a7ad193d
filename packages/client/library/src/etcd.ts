/** The entry point of the library. */

import { checkArgument, must } from "@kvorum/base/options";
import { Client, findEndpoints, shareIdentity } from "@kvorum/transport";
import { Accounts } from "./accounts.ts";
import { Cluster } from "./cluster.ts";
import { textCodec } from "./codecs.ts";
import { normalizeOptions } from "./constructor-options.ts";
import { createClient } from "./create-client.ts";
import { environmentOptions } from "./environment-options.ts";
import { KeySpace } from "./keys.ts";
import { Maintenance } from "./maintenance.ts";
import type { EtcdOptions } from "./options.ts";
import { createRawApi, type RawApi } from "./raw.ts";
import { type Shared, Store } from "./store.ts";

/**
 * A client for an etcd or Kvorum cluster. Create one per process and share it.
 *
 * @example
 * const etcd = new Etcd("localhost:2379");
 * await etcd.put("greeting", "hello");
 * etcd.close();
 */
export class Etcd extends Store<string> {
  static {
    shareIdentity(Etcd, "Etcd");
  }

  readonly #client: Client;
  #raw: RawApi | undefined;

  /**
   * Creates a client. It connects when the first call is made.
   *
   * @param options - one or more endpoints, or an options object. Default `localhost:2379`.
   * @throws TypeError or EndpointError if an option or endpoint is invalid.
   */
  constructor(options?: string | readonly string[] | EtcdOptions);
  /** @internal Wraps an existing client, such as the in-process client of an extension. */
  constructor(client: Client);
  constructor(options: string | readonly string[] | EtcdOptions | Client = {}, extra?: unknown) {
    const isClient = options instanceof Client;
    const all = isClient ? {} : normalizeOptions(options, extra);
    const client = isClient ? options : createClient(all);
    const ports = { clock: client.clock, timers: client.timers };
    const shared: Shared = { client, ports };
    super(shared, new KeySpace().below(all.namespace ?? ""), textCodec);
    this.#client = client;
  }

  /**
   * Creates a client from etcdctl's environment variables, such as `ETCDCTL_ENDPOINTS`, `ETCDCTL_CACERT`, `ETCDCTL_CERT`,
   * `ETCDCTL_KEY` and `ETCDCTL_USER`. Each new connection uses the current contents of the certificate files.
   *
   * @param options - take precedence over the variables.
   * @throws Error if a variable is invalid, or if a file cannot be read.
   */
  static fromEnv(options: EtcdOptions = {}): Etcd {
    checkArgument("Etcd.fromEnv()", "options", options, must.object);
    return new Etcd(environmentOptions(process.env, options));
  }

  /**
   * Creates a client for the endpoints in a domain's DNS SRV records, `_etcd-client-ssl._tcp` and
   * `_etcd-client._tcp`. `serviceName` adds a suffix to these names, like etcdctl's `--discovery-srv-name`.
   */
  static async discover(
    domain: string,
    options: Omit<EtcdOptions, "endpoints"> & { readonly serviceName?: string } = {},
  ): Promise<Etcd> {
    checkArgument("Etcd.discover()", "domain", domain, must.string);
    checkArgument("Etcd.discover()", "options", options, must.object);
    const { serviceName: suffix = "", ...rest } = options;
    const { endpoints, errors } = await findEndpoints(domain, { suffix });
    if (endpoints.length > 0) return new Etcd({ ...rest, endpoints });
    throw new Error(`no etcd SRV records found for ${domain}: ${errors.join("; ")}`);
  }

  /** Lists, adds and removes cluster members. */
  get cluster(): Cluster {
    return new Cluster(this.#client);
  }

  /** Status, compaction, defragmentation, alarms and snapshots. */
  get maintenance(): Maintenance {
    return new Maintenance(this.#client);
  }

  /** Manages users, roles and permissions. */
  get auth(): Accounts {
    return new Accounts(this.#client, this.keySpace);
  }

  /**
   * The RPCs of etcd's v3 API, for features that have no method of their own. They use this client's
   * connections, credentials and timeout, but ignore its namespace.
   *
   * @example
   * await etcd.raw.kv.put({ key: "k", value: "v", ignoreLease: true });
   */
  get raw(): RawApi {
    this.#raw ??= createRawApi(this.#client);
    return this.#raw;
  }

  /** The low-level client that manages connections and retries. To call an RPC directly, use `raw`. */
  get client(): Client {
    return this.#client;
  }

  /**
   * Closes all connections, which cancels the calls and watches of every view. Leases are no longer renewed,
   * but are not revoked: they expire after their TTL.
   */
  close(): void {
    this.#client.close();
  }

  /** Calls `close()` at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }
}
