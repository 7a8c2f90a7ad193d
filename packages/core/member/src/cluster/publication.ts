/**
 * Publishes this member's name and client URLs through the Raft log, once per startup. If this
 * member is the leader, it also publishes the cluster version. Both entries use an encoding that
 * all members can read (cluster/membership-format.ts). See docs/spec/apply.md 3 and 7.
 *
 * Attributes are published only once this member is known to be in the cluster, because Go etcd
 * crashes on attributes for an unknown member.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import { type Members, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Waiter } from "../common/interfaces.ts";
import type { PeerReleases } from "../peers/peer-releases.ts";
import { queryVersions } from "./member-versions.ts";
import { type MembershipSetter, type SetterForm, settleForm } from "./membership-format.ts";
import type { VersionDecision } from "./version-monitor.ts";

/** Delay before retrying a failed publication. */
const RETRY_MS = 100;

export interface PublicationOptions {
  readonly id: bigint;
  readonly clusterId: bigint;
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly requestTimeoutMs: number;
  readonly members: Members;
  readonly releases: Pick<PeerReleases, "query">;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly hasLeader: () => boolean;
  readonly propose: (setter: MembershipSetter, form: SetterForm, waiter: Waiter) => void;
  /**
   * Proposes the entry only if this member is the leader. The proposal is never forwarded, because
   * another leader may have chosen a different cluster version. Returns true once the entry is in
   * the local log.
   */
  readonly proposeAsLeader: (setter: MembershipSetter, form: SetterForm) => boolean;
  /** Called once the member's attributes are published. */
  readonly published: () => void;
  readonly failed: (error: unknown) => void;
}

export class Publication {
  readonly #options: PublicationOptions;
  #state: "not started" | "due" | "under way" | "done" = "not started";
  #retry: TimerHandle | null = null;
  readonly #stopping = new AbortController();

  constructor(options: PublicationOptions) {
    this.#options = options;
  }

  get isDone(): boolean {
    return this.#state === "done";
  }

  /**
   * Call once the peers have been added to the transport. A leader may be known earlier, but
   * adding it as a peer discards the messages in flight to it.
   */
  start(): void {
    this.#state = "due";
    this.check();
  }

  /**
   * Starts publishing this member's attributes if they are not published yet, a leader is known,
   * and this member is in the cluster.
   */
  check(): void {
    const { id, members, hasLeader, failed } = this.#options;
    if (this.#state !== "due" || this.#stopping.signal.aborted || !hasLeader()) return;
    if (members.get(id) === undefined) return;
    this.#state = "under way";
    this.#settleForm()
      .then((form) => this.#publish(form))
      .catch(failed);
  }

  /**
   * Call after a snapshot has replaced the store. The new store may already contain the attributes
   * that this member is waiting to publish.
   */
  storeReplaced(): void {
    const { id, members, name, clientUrls } = this.#options;
    const own = members.get(id);
    if (this.#state !== "under way" || own === undefined || own.name !== name) return;
    if (own.clientUrls.join() === [...clientUrls].join()) this.#settle();
  }

  /**
   * Proposes the cluster version as the leader. The entry's encoding is chosen first, which may
   * take several seconds.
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
    const { id, members, releases, clock, timers, logger } = this.#options;
    // A member that is down is queried repeatedly; log the failure only once.
    const reported = new Set<unknown>();
    const log: Pick<Logger, "warn"> = {
      warn: (message, fields) => {
        const member = fields?.["remote-member-id"];
        if (!reported.has(member)) logger.warn(message, fields);
        reported.add(member);
      },
    };
    return settleForm({
      clock,
      timers,
      signal: this.#stopping.signal,
      clusterVersion: () => members.clusterVersion,
      queryOthers: () =>
        queryVersions(
          members.list.filter((member) => member.id !== id),
          { releases, log },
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
