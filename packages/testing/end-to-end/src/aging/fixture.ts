/** Starts the processes of a scenario, and measures them. */

import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { type AddressInfo, connect, type Server } from "node:net";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { Etcd, type EtcdOptions } from "@kvorum/library";
import {
  Cluster,
  type ClusterOptions,
  HANG_LIMIT_MS,
  OpensslCa,
  repositoryRoot,
  ServerChild,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { type Census, takeCensus } from "./census.ts";
import { DIRECTORY_VARIABLE, PROBE_URL, startProbe } from "./probe.ts";

/** Patterns for the ends of the retaining paths of caches whose size limit a drill does not reach. */
const BOUNDED = [
  // The audit log's formatted callers, and the callers of --usage-tracking.
  "heads",
  "callers",
  // The revisions and names of deleted services.
  "#deleted",
  "#spellings",
  // The commit times of recent entries.
  "#observations",
  // The key index's hash tables, which are allocated on first use.
  "#tables",
  // An hour of statistics.
  "historyN.#samples",
  "#known",
  // The sizes of recent peer messages.
  "#recent",
  // The HPACK table and the decoded headers of a connection.
  "#ring",
  "#cache.list",
  // The response headers of recent revisions.
  "headers.#older",
  // The positions of recent WAL records.
  "#seekPoints.#points",
  // The names of a backup chain's objects, until retention removes them.
  "audit.#expected",
  // The events of the v2 store.
  "#history.#events",
  // The clients that may query DNS.
  "results",
  // Verified JWTs and passwords.
  "#verified",
  "#remembered",
  // The table of --auth-token-sharing.
  "(this|shared|#tokens).#tokens",
  // The spans that wait for the next export.
  "#queue.attributes",
  // The results of Consul's queries, and the indexes of its KV ranges.
  "#cache.#entries",
  "indexes.#entries",
  "indexes.#spans",
  // The drill's own results.
  "censusesByProcess",
];
/** As in etcd, a removed member leaves its ID and its metric series behind. */
const PER_MEMBER = ["#removed", "peer\\w+.#children"];
const IGNORED = new RegExp(`(^|\\.)(${[...BOUNDED, ...PER_MEMBER].join("|")})$`);

const MEMBER_FLAGS = [
  "--snapshot-count=10",
  "--snapshot-catchup-entries=5",
  // A heap snapshot blocks the member.
  "--heartbeat-interval=500",
  "--election-timeout=10000",
];

export class Fixture {
  /** The IDs of the measured processes, by name. */
  readonly measured = new Map<string, number>();
  readonly #directory = TemporaryDirectory.create({ name: "aging" });
  readonly #cleanups: (() => unknown)[] = [() => this.#directory.remove()];
  #cluster: Cluster | null = null;

  constructor() {
    startProbe(this.#directory.path);
  }

  path(name: string): string {
    return join(this.#directory.path, name);
  }

  /** Cleanups run in reverse order. */
  defer(cleanup: () => unknown): void {
    this.#cleanups.unshift(cleanup);
  }

  /** @param flags - the flags of each member. */
  async cluster(
    flags: readonly (readonly string[])[],
    options: Partial<ClusterOptions> = {},
  ): Promise<Cluster> {
    const programs = flags.map((own) => ({
      label: "kvorum",
      isKvorum: true,
      argv: this.#argv("etcd", [...MEMBER_FLAGS, ...own]),
    }));
    const cluster = await Cluster.start({ programs, ...options });
    this.#cluster = cluster;
    this.defer(() => cluster.dispose());
    for (const { name, pid } of cluster.members) this.measured.set(name, pid!);
    return cluster;
  }

  /** Starts and measures another command. Its subcommand names the process. */
  start(command: string, args: readonly [string, ...string[]]): ServerChild {
    const child = new ServerChild(this.path(`${args[0]}.log`));
    child.start(this.#argv(command, args));
    this.defer(() => child.kill());
    this.measured.set(args[0], child.pid!);
    return child;
  }

  #argv(command: string, args: readonly string[]): [string, ...string[]] {
    return [
      "env",
      `PATH=${dirname(process.execPath)}:${process.env["PATH"]}`,
      `NODE_OPTIONS=--require=${JSON.stringify(fileURLToPath(PROBE_URL))}`,
      `${DIRECTORY_VARIABLE}=${this.#directory.path}`,
      join(repositoryRoot, "bin", command),
      ...args,
    ];
  }

  client(endpoints: string, options: EtcdOptions = {}): Etcd {
    const etcd = connectClient(endpoints, options);
    this.defer(() => etcd.close());
    return etcd;
  }

  /** Returns the port. */
  async listen(server: Server): Promise<number> {
    await once(server.listen(0, "127.0.0.1"), "listening");
    this.defer(() => server.close());
    return (server.address() as AddressInfo).port;
  }

  /** Issues one certificate for peers, servers and the user root. */
  certificates() {
    const ca = new OpensslCa(this.#directory.path);
    const { cert, key } = ca.issue({
      name: "root",
      commonName: "root",
      alternativeNames: "IP:127.0.0.1",
    });
    const flags = ["--", "--peer-"].flatMap((prefix) =>
      [
        `cert-file=${cert}`,
        `key-file=${key}`,
        `trusted-ca-file=${ca.cert}`,
        "client-cert-auth",
      ].map((flag) => prefix + flag),
    );
    return {
      flags,
      keyPath: key,
      tls: { ca: readFileSync(ca.cert), cert: readFileSync(cert), key: readFileSync(key) },
    };
  }

  /** Collects garbage in every measured process. */
  async collect(): Promise<void> {
    await Promise.all([...this.measured.values()].map((pid) => this.#request(pid, "collect")));
  }

  async census(pid: number): Promise<Census> {
    await this.#request(pid, "snapshot");
    return takeCensus(readFileSync(this.path(`${pid}.heapsnapshot`), "latin1"), IGNORED)
      .set("file descriptors", readdirSync(`/proc/${pid}/fd`).length)
      .set("threads", readdirSync(`/proc/${pid}/task`).length);
  }

  async #request(pid: number, request: "collect" | "snapshot"): Promise<void> {
    const socket = connect(this.path(`${pid}.sock`)).resume();
    socket.write(request);
    await once(socket, "close");
  }

  /** The tails of the members' logs. */
  logs(): string {
    return this.#cluster?.logs() ?? "";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const cleanup of this.#cleanups) await cleanup();
  }
}

export function connectClient(endpoints: string, options: EtcdOptions = {}): Etcd {
  return new Etcd({
    endpoints,
    timeoutMs: HANG_LIMIT_MS,
    connectTimeoutMs: HANG_LIMIT_MS,
    keepAliveTimeoutMs: HANG_LIMIT_MS,
    ...options,
  });
}
