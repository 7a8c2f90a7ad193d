/**
 * A cluster member that runs as a child process. Unlike a MemberProcess, it has peers and may be
 * running but unable to serve. Its binary may change across restarts, while its data, name and
 * addresses stay the same.
 *
 * `launch` returns immediately. `serving` waits until the member serves a linearizable read, which
 * requires a leader and a quorum.
 */

import { mkdirSync, mkdtempSync, renameSync } from "node:fs";
import { join } from "node:path";
import { HANG_LIMIT_MS } from "@kvorum/base/testing";
import { etcdserverpb } from "@kvorum/proto";
import { describeExit, type ExitState, ServerChild, StartError } from "../process/server-child.ts";
import type { ServerCommand } from "../process/server-command.ts";
import { TemporaryDirectory } from "../process/temporary-directory.ts";
import { etcdMethod, RawClient } from "../raw/client.ts";

/** A member's listen addresses, and how to launch it in its network. */
export interface MemberPlace {
  readonly host: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /**
   * Command prefix that runs a binary in the member's network namespace. The prefix is empty if the
   * member shares the harness's network.
   */
  readonly launcher: readonly string[];
  /** The peer URL to advertise, or null to advertise the listen address. */
  readonly advertisedPeerUrl: string | null;
  /**
   * If set, the member also serves clients over TLS on this port, and its peer port uses TLS. The
   * harness keeps using `clientPort`.
   */
  readonly tlsClientPort?: number;
}

/** The initial cluster configuration passed to a member at startup. */
export interface Bootstrap {
  /** Comma-separated `name=url` pairs, including this member. */
  readonly initialCluster: string;
  readonly state: "new" | "existing";
}

const CONNECT_LIMIT_MS = 1000;
const POLL_MS = 20;

export class ClusterMember {
  readonly name: string;
  readonly dataDirectory: string;
  /** The command to use for the next start. */
  command: ServerCommand;
  /** The addresses to use for the next start. */
  place: MemberPlace;
  /** Extra flags for the next start, appended after the harness's flags. */
  flags: readonly string[];
  bootstrap: Bootstrap;
  /** The member ID, or 0n until the first status response. */
  id = 0n;
  /** Set once the member is removed from the cluster. The harness then stops querying it. */
  isRemoved = false;
  /** The token that `status` sends. Set it after enabling auth. */
  token = "";
  readonly #child: ServerChild;
  readonly #directory: TemporaryDirectory;
  #control: RawClient | null = null;
  #isPaused = false;
  /**
   * The first connection attempt since the member was last started, or null if no attempt has been
   * made. Other callers wait for this attempt.
   */
  #opening: { readonly client: Promise<RawClient>; readonly sinceMs: number } | null = null;
  #hasListened = false;

  constructor(options: {
    readonly name: string;
    readonly command: ServerCommand;
    readonly place: MemberPlace;
    readonly flags: readonly string[];
    readonly bootstrap: Bootstrap;
    readonly parentDirectory: string | null;
    /** Keeps the data, but not the output, in another directory. */
    readonly dataParent?: string | undefined;
  }) {
    this.name = options.name;
    this.command = options.command;
    this.place = options.place;
    this.flags = options.flags;
    this.bootstrap = options.bootstrap;
    this.#directory = TemporaryDirectory.create({
      name: `cluster-${options.name}`,
      parent: options.parentDirectory,
    });
    const { dataParent } = options;
    const parent =
      dataParent === undefined ? this.#directory.path : mkdtempSync(join(dataParent, "member-"));
    this.dataDirectory = join(parent, "data");
    mkdirSync(this.dataDirectory, { mode: 0o700 });
    this.#child = new ServerChild(join(this.#directory.path, "output.log"));
  }

  /** The member's name and binary, for use in messages. */
  get label(): string {
    return `${this.name} (${this.command.label})`;
  }

  get clientUrl(): string {
    return `http://${this.place.host}:${this.place.clientPort}`;
  }

  /** The peer URL advertised to other members. */
  get peerUrl(): string {
    return this.place.advertisedPeerUrl ?? this.#listenPeerUrl;
  }

  /** The URL of the TLS client port, or null if the member has none. */
  get tlsClientUrl(): string | null {
    const { host, tlsClientPort } = this.place;
    return tlsClientPort === undefined ? null : `https://${host}:${tlsClientPort}`;
  }

  get #listenPeerUrl(): string {
    const { host, peerPort, tlsClientPort } = this.place;
    return `${tlsClientPort === undefined ? "http" : "https"}://${host}:${peerPort}`;
  }

  get pid(): number | null {
    return this.#child.pid;
  }

  get exited(): Promise<ExitState> {
    return this.#child.exited;
  }

  /** The process output since the last start. */
  get output(): string {
    return this.#child.output;
  }

  get logPath(): string {
    return this.#child.logPath;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Whether the process is running and not paused. */
  get isUp(): boolean {
    return this.pid !== null && !this.#isPaused;
  }

  get argv(): readonly string[] {
    return [
      ...this.place.launcher,
      ...this.command.argv,
      "--name",
      this.name,
      "--data-dir",
      this.dataDirectory,
      "--listen-client-urls",
      [this.clientUrl, this.tlsClientUrl].filter((url) => url !== null).join(),
      "--advertise-client-urls",
      this.clientUrl,
      "--listen-peer-urls",
      this.#listenPeerUrl,
      "--initial-advertise-peer-urls",
      this.peerUrl,
      "--initial-cluster",
      this.bootstrap.initialCluster,
      "--initial-cluster-state",
      this.bootstrap.state,
      "--initial-cluster-token",
      "kvorum-test",
      "--logger",
      "zap",
      ...this.flags,
    ];
  }

  /** Starts the process without waiting for it. */
  launch(): void {
    this.#isPaused = false;
    this.#opening = null;
    this.#hasListened = false;
    this.#child.start(this.argv);
  }

  /**
   * Resolves when the member serves a linearizable read.
   * @throws StartError if the process exits or the wait times out. A timeout leaves the process
   *   running.
   */
  async serving(limitMs = HANG_LIMIT_MS): Promise<void> {
    const read = etcdserverpb.encodeRangeRequest({ key: Uint8Array.of(0) });
    await this.#poll(limitMs, "did not serve", async (client) => {
      const reply = await client.call(etcdMethod("KV/Range").path, read, { timeoutMs: 3000 });
      return reply.status === 0;
    });
  }

  /**
   * Resolves when the client port accepts connections. No leader is required.
   * @throws StartError
   */
  async listening(limitMs = HANG_LIMIT_MS): Promise<void> {
    await this.#poll(limitMs, "did not listen", async () => true);
  }

  /** Returns the harness's control connection, reconnecting if it has closed. */
  async control(): Promise<RawClient> {
    if (this.#control?.connection.isOpen === true) return this.#control;
    this.#control?.close();
    this.#control = await this.connect();
    return this.#control;
  }

  /**
   * Opens a new connection to the client port. During startup, one connection attempt is shared by
   * all callers, because dozens of clients probing the port would slow the member down.
   */
  async connect(connectTimeoutMs = CONNECT_LIMIT_MS): Promise<RawClient> {
    const { host, clientPort: port } = this.place;
    if (this.#hasListened) return RawClient.connect({ host, port, connectTimeoutMs });
    const nowMs = performance.now();
    if (this.#opening === null || nowMs - this.#opening.sinceMs > POLL_MS) {
      const client = RawClient.connect({ host, port, connectTimeoutMs });
      this.#opening = { client, sinceMs: nowMs };
      await client;
      this.#hasListened = true;
      return client;
    }
    await this.#opening.client;
    return RawClient.connect({ host, port, connectTimeoutMs });
  }

  /** @throws Error if the member does not respond with OK in time. */
  async status(timeoutMs = 2000): Promise<etcdserverpb.StatusResponse> {
    const client = await this.control();
    const status = await client.invoke<etcdserverpb.StatusResponse>(
      "Maintenance/Status",
      {},
      { timeoutMs, metadata: this.token === "" ? [] : [["token", this.token]] },
    );
    this.id = status.header?.memberId ?? this.id;
    return status;
  }

  /** Sends SIGSTOP. The member keeps its connections open but stops responding. */
  pause(): void {
    this.#isPaused = true;
    this.#child.signal("SIGSTOP");
  }

  resume(): void {
    this.#isPaused = false;
    this.#child.signal("SIGCONT");
  }

  /** Sends SIGKILL and resolves when the process has exited. */
  kill(): Promise<ExitState> {
    this.#isPaused = false;
    return this.#child.kill();
  }

  /** Sends SIGTERM, then SIGKILL after `graceMs`. */
  stop(graceMs = 15_000): Promise<ExitState> {
    if (this.#isPaused) this.resume();
    this.#control?.close();
    this.#control = null;
    return this.#child.stop(graceMs);
  }

  /** Simulates a lost disk: kills the member and moves its data directory aside. */
  async wipe(): Promise<void> {
    await this.kill();
    renameSync(this.dataDirectory, `${this.dataDirectory}-lost-${performance.now().toFixed(0)}`);
    mkdirSync(this.dataDirectory, { mode: 0o700 });
  }

  /** Kills the process and removes its directory, unless `keepFiles` is set. */
  async dispose(options: { readonly keepFiles: boolean }): Promise<void> {
    this.#control?.close();
    await this.kill();
    if (!options.keepFiles) this.#directory.remove();
  }

  async #poll(
    limitMs: number,
    failure: string,
    check: (client: RawClient) => Promise<boolean>,
  ): Promise<void> {
    const deadlineMs = performance.now() + limitMs;
    for (;;) {
      const exit = this.#child.exit;
      if (exit !== null) {
        throw new StartError(`${this.label} ended with ${describeExit(exit)}`, {
          exit,
          output: this.output,
        });
      }
      try {
        if (await check(await this.control())) return;
      } catch {
        // The member is not listening yet, or has gone down again. Retry until the deadline.
      }
      if (performance.now() > deadlineMs) {
        throw new StartError(`${this.label} ${failure} in ${limitMs} ms`, {
          exit: null,
          output: this.output,
        });
      }
      await new Promise((resolve) => {
        setTimeout(resolve, POLL_MS);
      });
    }
  }
}
