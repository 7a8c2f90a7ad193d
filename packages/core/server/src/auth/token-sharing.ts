/**
 * The I/O of --auth-token-sharing: polls the peers for their tables of tokens, and saves the local
 * table at shutdown. `SharedTokens` has the rules.
 */

import { type Clock, finishSteps, type TimerHandle, type Timers } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import type { Member } from "@kvorum/member";
import { PeerRequestError, type PeerRequests } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import { SharedTokens } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { ServerConfig } from "../config/server-config.ts";
import { sha256, TokenFile } from "./token-file.ts";

/** The interval grows by a millisecond for each token, so that large tables cost little CPU time. */
const POLL_INTERVAL_MS = 2000;
const MIN_POLLS_PER_TTL = 10;
const FETCH_TIMEOUT_MS = 10_000;
/** How long startup, or a call after a snapshot, waits for the peers' tables. */
const CATCH_UP_MS = 1000;
const RETRY_MS = 50;

export interface TokenSharingOptions {
  readonly config: Pick<ServerConfig, "authTokenTtlSeconds" | "forceNewCluster">;
  readonly member: Member;
  readonly requests: Pick<PeerRequests, "tokens">;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

export class TokenSharing {
  readonly #options: TokenSharingOptions;
  readonly #file: TokenFile;
  readonly #tokens: SharedTokens;
  readonly #ttlMs: number;
  /** The peers with a poll in flight. */
  readonly #polled = new Set<bigint>();
  #timer: TimerHandle | null = null;
  #catchingUp: Promise<void> | null = null;
  #hasStopped = false;

  /**
   * Must run before the member applies entries, while the saved auth revision still matches.
   * Deletes the saved table even if sharing is off, so that a later startup cannot use it.
   */
  static open(isEnabled: boolean, options: TokenSharingOptions): TokenSharing | null {
    const { config, member, clock, logger } = options;
    const file = new TokenFile(member.disk, logger);
    const sharing = isEnabled ? new TokenSharing(options, file) : null;
    const nowMs = sharing === null ? 0 : sharing.#tokens.nowMs();
    const saved = file.take(clock.wallMs());
    if (sharing !== null && saved !== null && !config.forceNewCluster)
      finishSteps(sharing.#tokens.merge(saved.table, nowMs - saved.ageMs));
    return sharing;
  }

  private constructor(options: TokenSharingOptions, file: TokenFile) {
    const { config, member, clock } = options;
    const { auth } = member.store;
    const ttlMs = config.authTokenTtlSeconds * 1000;
    this.#options = options;
    this.#file = file;
    this.#ttlMs = ttlMs;
    this.#tokens = new SharedTokens({
      clusterId: member.clusterId,
      auth,
      ttlMs,
      clock,
      digestOf: sha256,
    });
    auth.tokens.shared = this.#tokens;
  }

  /** Set while the member may lack valid tokens, after startup or a snapshot. */
  get catchingUp(): Promise<void> | null {
    return this.#catchingUp;
  }

  table(): Promise<string> {
    return this.#run(this.#tokens.buildTable());
  }

  /** Resolves when the peers' tables are merged, or after `CATCH_UP_MS`. */
  start(): Promise<void> {
    this.#options.member.store.auth.onReload = () => void this.#catchUp();
    this.#schedulePoll();
    return this.#catchUp();
  }

  /** Blocks on the disk, so clients must no longer be served. */
  stop(): void {
    if (this.#hasStopped) return;
    this.#hasStopped = true;
    this.#timer?.cancel();
    const wallMs = this.#options.clock.wallMs();
    const table = finishSteps(this.#tokens.buildTable());
    if (this.#tokens.size > 0) this.#file.write(table, wallMs);
  }

  #catchUp(): Promise<void> {
    const { timers } = this.#options;
    const isCurrent = () => this.#catchingUp === done && !this.#hasStopped;
    const fetchUntilAccepted = async (urls: readonly string[]): Promise<void> => {
      while ((await this.#fetch(urls)) === "rejected" && isCurrent())
        await pause(RETRY_MS, undefined, timers);
    };
    const done: Promise<void> = new Promise<void>((resolve) => {
      const timer = timers.after(CATCH_UP_MS, resolve);
      // During a reload, the membership may not have been replaced yet.
      timers.soon(() => {
        const fetches = this.#peers().map(({ peerURLs }) => fetchUntilAccepted(peerURLs));
        void Promise.all(fetches).then(() => {
          timer.cancel();
          resolve();
        });
      });
    }).then(() => {
      if (this.#catchingUp === done) this.#catchingUp = null;
    });
    this.#catchingUp = done;
    return done;
  }

  #schedulePoll(): void {
    const delayMs = Math.min(POLL_INTERVAL_MS + this.#tokens.size, this.#ttlMs / MIN_POLLS_PER_TTL);
    this.#timer = this.#options.timers.after(delayMs, () => {
      this.#schedulePoll();
      for (const { ID, peerURLs } of this.#peers()) {
        if (this.#polled.has(ID)) continue;
        this.#polled.add(ID);
        void this.#fetch(peerURLs).then(() => this.#polled.delete(ID));
      }
    });
  }

  #peers() {
    const { store, membership, id } = this.#options.member;
    if (this.#hasStopped || !store.auth.isEnabled) return [];
    return membership.list().filter(({ ID }) => ID !== id);
  }

  async #fetch(urls: readonly string[]): Promise<"merged" | "rejected" | "unavailable"> {
    const { member, requests } = this.#options;
    const sinceMs = this.#tokens.nowMs();
    try {
      const table = await requests.tokens(urls, { timeoutMs: FETCH_TIMEOUT_MS });
      return (await this.#run(this.#tokens.merge(table, sinceMs))) ? "merged" : "rejected";
    } catch (error) {
      // The transport logs unreachable peers, and a peer that does not share returns 404.
      if (!(error instanceof PeerRequestError || error instanceof RequestError)) member.fail(error);
      return "unavailable";
    }
  }

  #run<Result>(work: Generator<void, Result>): Promise<Result> {
    return new Promise((resolve, reject) => this.#options.member.jobs.run(work, resolve, reject));
  }
}
