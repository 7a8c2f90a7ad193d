/**
 * What this member tells the cluster through the log beside clients' requests: its name and client
 * URLs, once for each start, and as the leader the cluster version. Each in the form that all
 * members can read (cluster/membership-form.ts). docs/spec/apply.md 3 and 7.
 *
 * Published is only what the cluster is known to have as a member, because a Go member ends at a
 * setter for somebody unknown.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { PeerRequests } from "@kvorum/peer";
import { type Members, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Waiter } from "../common/interfaces.ts";
import { askVersions, VERSION_TIMEOUT_MS } from "./member-versions.ts";
import { type MembershipSetter, type SetterForm, settleForm } from "./membership-form.ts";
import type { VersionDecision } from "./version-monitor.ts";

/** After a failed attempt to publish. */
const RETRY_MS = 100;

export interface PublicationOptions {
  readonly id: bigint;
  readonly clusterId: bigint;
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly requestTimeoutMs: number;
  readonly members: Members;
  readonly requests: PeerRequests;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly hasLeader: () => boolean;
  readonly propose: (setter: MembershipSetter, form: SetterForm, waiter: Waiter) => void;
  /** Never through another leader, who may have decided anew. True once it is in the own log. */
  readonly proposeAsLeader: (setter: MembershipSetter, form: SetterForm) => boolean;
  /** The member is known by name now, and may serve clients. */
  readonly published: () => void;
  readonly failed: (error: unknown) => void;
}

export class Publication {
  readonly #options: PublicationOptions;
  #state: "due" | "under way" | "done" = "due";
  #retry: TimerHandle | null = null;
  readonly #stopping = new AbortController();

  constructor(options: PublicationOptions) {
    this.#options = options;
  }

  get isDone(): boolean {
    return this.#state === "done";
  }

  /** Publishes if that is still to be done, a leader is known, and the cluster has this member. */
  check(): void {
    const { id, members, hasLeader, failed } = this.#options;
    if (this.#state !== "due" || this.#stopping.signal.aborted || !hasLeader()) return;
    if (members.get(id) === undefined) return;
    this.#state = "under way";
    this.#settleForm()
      .then((form) => this.#publish(form))
      .catch(failed);
  }

  /** The store was replaced: what this member has proposed may have come with it. */
  storeReplaced(): void {
    const { id, members, name, clientUrls } = this.#options;
    const own = members.get(id);
    if (this.#state !== "under way" || own === undefined || own.name !== name) return;
    if (own.clientUrls.join() === [...clientUrls].join()) this.#settle();
  }

  /**
   * Proposes the cluster version as the leader when its form is settled, which may take seconds.
   */
  proposeVersion({ version, isDue, written }: VersionDecision): void {
    const { proposeAsLeader, failed } = this.#options;
    this.#settleForm()
      .then((form) => {
        if (this.#stopping.signal.aborted || !isDue()) return;
        if (proposeAsLeader({ kind: "version", version }, form)) written();
      })
      .catch(failed);
  }

  stop(): void {
    this.#stopping.abort();
    this.#retry?.cancel();
  }

  #settleForm(): Promise<SetterForm> {
    const { id, members, requests, clock, timers, logger } = this.#options;
    // A member that is down is asked many times in a row; to say so once is enough.
    const told = new Set<unknown>();
    const log: Pick<Logger, "warn"> = {
      warn: (message, fields) => {
        const member = fields?.["remote-member-id"];
        if (!told.has(member)) logger.warn(message, fields);
        told.add(member);
      },
    };
    return settleForm({
      clock,
      timers,
      signal: this.#stopping.signal,
      clusterVersion: () => members.clusterVersion,
      askOthers: () =>
        askVersions(
          members.list.filter((member) => member.id !== id),
          { requests, log, timeoutMs: VERSION_TIMEOUT_MS },
        ),
    });
  }

  #publish(form: SetterForm): void {
    if (this.#stopping.signal.aborted) return;
    const { id, name, clientUrls, timers, logger } = this.#options;
    this.#options.propose({ kind: "attributes", memberId: id, name, clientUrls }, form, {
      settled: () => this.#settle(),
      failed: (error) => {
        if (this.#stopping.signal.aborted || this.#state === "done") return;
        logger.warn("failed to publish local member to cluster through raft", {
          "local-member-id": memberIdText(id),
          error: error.message,
        });
        this.#retry = timers.after(RETRY_MS, () => {
          this.#state = "due";
          this.check();
        });
      },
    });
  }

  #settle(): void {
    if (this.#state === "done") return;
    this.#state = "done";
    const { id, clusterId, name, clientUrls, requestTimeoutMs, logger } = this.#options;
    logger.info("published local member to cluster through raft", {
      "local-member-id": memberIdText(id),
      "local-member-attributes": `{Name:${name} ClientURLs:[${clientUrls.join(" ")}]}`,
      "cluster-id": memberIdText(clusterId),
      "publish-timeout": `${requestTimeoutMs / 1000}s`,
    });
    this.#options.published();
  }
}
