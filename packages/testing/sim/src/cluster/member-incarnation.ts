/**
 * One incarnation of a simulated member: the production member and its services on a simulated
 * process, from opening the disk until exit. Successive incarnations share one disk.
 */

import { createSecretKey } from "node:crypto";
import { type SeededRandom, utf8ToBytes } from "@kvorum/base";
import type { Route } from "@kvorum/http2";
import type { RawNode } from "@kvorum/raft";
import {
  type Bootstrap,
  createServerMetrics,
  createServices,
  GrpcMember,
  Logger,
  MemberRemoved,
  type MemberSettings,
  MetricsRegistry,
  type PasswordAlgorithm,
  Passwords,
  peerServices,
  type Services,
  SignedTokens,
} from "@kvorum/server/member";
import type { FileSystem } from "@kvorum/storage";
import type { MemberDisk } from "../environment/disk.ts";
import type { StoredContent } from "../environment/engine.ts";
import type { Host, Network, Station } from "../environment/network.ts";
import { SimulatedPeerRequests } from "../environment/peer-requests.ts";
import { SimulatedTransport } from "../environment/peer-transport.ts";
import type { Process } from "../environment/process.ts";
import { SimulatedReaders } from "../environment/record-readers.ts";
import type { ServingIncarnation } from "./calls.ts";
import { captureNode } from "./node-capture.ts";
import { checkRedirectedWrites } from "./redirected-writes.ts";

/** Variations that are not among a member's settings. By default, there are none. */
export interface MemberVariant {
  /** Whether followers forward lease renewals one by one, as they do to a Go leader. */
  readonly forwardsSingleRenewals?: boolean;
  /** The memory that the large reads of a member share. */
  readonly readsBudgetBytes?: number;
  /** The size from which watch responses are fragmented. */
  readonly fragmentBytes?: number;
}

export interface IncarnationOptions {
  readonly host: Host;
  readonly network: Network;
  readonly process: Process;
  readonly disk: MemberDisk;
  readonly content: StoredContent;
  readonly settings: MemberSettings;
  readonly bootstrap: Bootstrap;
  readonly random: SeededRandom;
  readonly progressNotifyIntervalMs: number;
  readonly hasSignedTokens: boolean;
  readonly variant: MemberVariant;
  /** Receives each line of the member's log. */
  readonly log: ((line: string) => void) | null;
  /** Called on a fatal member error. In production, the process would exit after such an error. */
  readonly failed: (error: unknown) => void;
  readonly removed: () => void;
  readonly opened: (life: MemberIncarnation) => void;
  readonly published: (life: MemberIncarnation) => void;
}

/** Stores passwords in plaintext, because the simulator does not test password strength. */
const clearPasswords: PasswordAlgorithm = {
  hash: (password) => Promise.resolve(`clear:${password}`),
  verify: (password, hash) => Promise.resolve(hash === `clear:${password}`),
};

const TOKEN_KEY = createSecretKey(utf8ToBytes("all members have this key"));
const TOKEN_TTL_SECONDS = 3;

export class MemberIncarnation implements ServingIncarnation {
  readonly process: Process;
  readonly options: IncarnationOptions;
  /** Null until the member's disk is open. */
  member: GrpcMember | null = null;
  node: RawNode | null = null;
  transport: SimulatedTransport | null = null;
  isPublished = false;
  readonly fileSystem: FileSystem;
  #services: Services | null = null;
  #requests: SimulatedPeerRequests | null = null;
  #isStopping = false;

  constructor(options: IncarnationOptions) {
    this.options = options;
    this.process = options.process;
    this.fileSystem = options.disk.fileSystem(options.process);
  }

  /** Opens and starts the member. Errors are passed to `options.failed`. */
  start(): void {
    this.#open().catch((error: unknown) => {
      // Removal is reported through a separate event.
      if (error instanceof MemberRemoved) return;
      if (this.process.isAlive) this.options.failed(error);
    });
  }

  get isServing(): boolean {
    return this.process.isAlive && this.isPublished && !this.#isStopping;
  }

  find(path: string): Route | undefined {
    return this.#services?.routes.find(path);
  }

  /** Stops the member gracefully. Rejects if the shutdown fails. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#services?.stop();
    await this.member?.stop();
    this.#requests?.close();
  }

  async #open(): Promise<void> {
    const { host, network, disk, content, settings, bootstrap, random, variant } = this.options;
    const { process, fileSystem } = this;
    const clock = process;
    const metrics = createServerMetrics(new MetricsRegistry());
    let station: Station | null = null;
    const peerRequests = new SimulatedPeerRequests({
      network,
      host,
      process,
      clusterId: bootstrap.clusterId,
      forwardsSingleRenewals: variant.forwardsSingleRenewals ?? false,
    });
    this.#requests = peerRequests;
    const { log } = this.options;
    const logger = Logger.create({
      level: log === null ? "fatal" : "debug",
      format: "console",
      sinks: log === null ? [] : [{ write: log, flush: () => {}, close: () => {} }],
      clock,
      utcOffsetMinutes: () => 0,
    });
    const tokens = this.options.hasSignedTokens
      ? new SignedTokens({
          algorithm: "HS256",
          signingKey: TOKEN_KEY,
          verifyingKey: TOKEN_KEY,
          ttlSeconds: TOKEN_TTL_SECONDS,
          wallMs: () => process.wallMs(),
        })
      : null;
    const member = await GrpcMember.open(
      settings,
      { dataDir: "/data", walDir: null },
      {
        clock,
        timers: process,
        random,
        logger,
        metrics,
        tokens,
        hashSeed: random.below(2 ** 32),
        fileSystem,
        engine: content.engine(process, fileSystem),
        readers: new SimulatedReaders(process, variant.readsBudgetBytes),
        openTransport: ({ memberId }, receiver) => {
          const beforeSend = (): void => disk.point(process, "before send");
          this.transport = new SimulatedTransport({ network, host, process, receiver, beforeSend });
          station = {
            process,
            memberId,
            receiver,
            discovered: (id, url) => this.transport!.addRemote(id, [url]),
            services: () => peerServices(this.member!),
            serverVersion: settings.serverVersion,
            startedMs: network.scheduler.nowMs,
          };
          return this.transport;
        },
        peerRequests,
      },
      bootstrap,
      {
        failed: (error) => {
          if (process.isAlive) this.options.failed(error);
        },
        removed: () => this.options.removed(),
      },
    );
    process.assertAlive();
    this.member = member;
    this.node = captureNode(member);
    checkRedirectedWrites(member, this.node);
    this.#services = createServices(member, {
      timers: process,
      electionTimeoutMs: settings.electionTimeoutMs,
      progressNotifyIntervalMs: this.options.progressNotifyIntervalMs,
      fragmentBytes: variant.fragmentBytes,
      jitter: () => random.below(1000) / 1000,
      runSliced: (job, done, failed) => member.replica.jobs.run(job, done, failed),
      passwords: new Passwords(clearPasswords, { clock: process, timers: process }),
      tokens,
      // Like a real prefix, this has 16 letters, so that renewed tokens are recognized.
      tokenPrefix: () =>
        `${random.below(2 ** 32)}`
          .replace(/\d/g, (digit) => "abcdefghij"[Number(digit)]!)
          .padStart(16, "t"),
    });
    // This makes the member reachable by its peers.
    host.station = station;
    this.options.opened(this);
    await member.start();
    process.assertAlive();
    this.isPublished = true;
    this.options.published(this);
  }
}
