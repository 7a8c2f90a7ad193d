/**
 * A member's cluster-level background tasks: publishing its attributes, tracking the cluster
 * version, checking for corruption, and raising alarms. The leader also decides the cluster
 * version. All changes go through the Raft log. See docs/spec/apply.md 3, 6.4 and 7.
 */

import { membershippb } from "@kvorum/proto";
import { RequestField } from "@kvorum/store";
import { timedJob } from "@kvorum/telemetry";
import type { SlicedJobs } from "../background/sliced-jobs.ts";
import type { Leading, Reading } from "../common/interfaces.ts";
import type { MemberEnvironment, MemberSettings } from "../common/member-options.ts";
import type { Disk } from "../disk/disk.ts";
import type { EffectLoop } from "../log/effect-loop.ts";
import type { Proposer } from "../log/proposer.ts";
import type { PeerReleases } from "../peers/peer-releases.ts";
import { AlarmProposals } from "./alarm-proposals.ts";
import { ClusterVersion } from "./cluster-version.ts";
import { CorruptionMonitor, checkBeforeServing, type HashPorts } from "./corruption-monitor.ts";
import { encodeSetter } from "./membership-format.ts";
import { Publication } from "./publication.ts";
import { VersionMonitor } from "./version-monitor.ts";

export interface ClusterDutiesOptions {
  readonly disk: Disk;
  readonly settings: MemberSettings;
  readonly environment: Pick<
    MemberEnvironment,
    "metrics" | "clock" | "timers" | "logger" | "peerRequests"
  >;
  readonly proposer: Proposer;
  readonly jobs: SlicedJobs;
  readonly requestTimeoutMs: number;
  readonly loop: Pick<EffectLoop, "leaderId">;
  readonly leadership: Leading;
  readonly releases: PeerReleases;
  readonly reads: Reading;
  /** Called after a write to the backend's current batch. */
  readonly written: () => void;
  /** Called once the member's attributes are published and it may serve clients. */
  readonly published: () => void;
  readonly failed: (error: unknown) => void;
}

export class ClusterDuties {
  readonly alarms: AlarmProposals;
  readonly publication: Publication;
  readonly version: ClusterVersion;

  readonly #versions: VersionMonitor;
  readonly #corruption: CorruptionMonitor;
  readonly #hashPorts: HashPorts;

  constructor(options: ClusterDutiesOptions) {
    const { disk, settings, proposer, requestTimeoutMs, leadership, loop, failed } = options;
    const isLeader = (): boolean => leadership.isLeader;
    const { clock, timers, logger, peerRequests: requests } = options.environment;
    const { memberId: id, clusterId, store } = disk;
    const { members } = store;
    const { releases } = options;
    this.publication = new Publication({
      id,
      clusterId,
      clock,
      timers,
      logger,
      failed,
      members,
      releases,
      requestTimeoutMs,
      name: settings.name,
      clientUrls: settings.advertiseClientUrls,
      hasLeader: () => loop.leaderId !== 0n,
      propose: (setter, form, waiter) => {
        // The size limit applies only to client requests. A member that cannot publish its
        // attributes would never start serving.
        const maxBytes = Number.POSITIVE_INFINITY;
        proposer.proposeEntry((entryId) => encodeSetter(setter, form, entryId), waiter, maxBytes);
      },
      proposeAsLeader: (setter, form) =>
        proposer.proposeAsLeader((entryId) => encodeSetter(setter, form, entryId)),
      published: options.published,
    });
    this.version = new ClusterVersion({
      id,
      clusterId,
      logger,
      failed,
      members,
      serverVersion: settings.serverVersion,
      backend: disk.backend,
      written: options.written,
    });
    this.#versions = new VersionMonitor(
      {
        timers,
        log: logger,
        failed,
        releases,
        isLeader,
        ownId: id,
        ownVersions: () => ({ server: settings.serverVersion, isKvorum: true }),
        members: () => members.list,
        clusterVersion: () => members.clusterVersion,
        downgradeTarget: () => members.downgradeTarget,
        propose: (decision) => this.publication.proposeVersion(decision),
        endDowngrade: () => {
          const request = membershippb.encodeDowngradeInfoSetRequest({ enabled: false });
          proposer.proposeQuietly(RequestField.DOWNGRADE_INFO_SET, request);
        },
      },
      { downgradeCheckMs: settings.downgradeCheckMs },
    );
    this.alarms = new AlarmProposals({
      id,
      logger,
      store,
      releases,
      propose: (request, settled) => proposer.proposeQuietly(RequestField.ALARM, request, settled),
    });
    this.#hashPorts = {
      ownId: id,
      requests,
      log: logger,
      timeoutMs: requestTimeoutMs,
      members: () => members.list,
      hashNow: () =>
        new Promise((resolve, reject) => {
          const { hashRevDuration } = options.environment.metrics;
          options.jobs.run(timedJob(store.hashKv(0), hashRevDuration, clock), resolve, reject);
        }),
    };
    this.#corruption = new CorruptionMonitor(
      {
        ...this.#hashPorts,
        timers,
        failed,
        isLeader,
        linearizableRead: () =>
          new Promise((resolve, reject) => {
            options.reads.afterReadIndex((error) => (error === null ? resolve() : reject(error)));
          }),
        storedHashes: () => store.compactionHashes,
        raiseAlarm: (memberId) => this.alarms.raiseCorrupt(memberId),
      },
      { periodicMs: settings.corruptCheckMs, compactHashMs: settings.compactHashCheckMs },
    );
  }

  start(): void {
    this.publication.start();
    this.#versions.start();
    this.#corruption.start();
  }

  stop(): void {
    this.#corruption.stop();
    this.publication.stop();
    this.#versions.stop();
  }

  /** Call when the first entry of this leader's term has been applied. */
  leading(): void {
    this.#versions.leading();
  }

  /**
   * Runs the initial corruption check against the other members; call before `start`. Resolves with
   * the reason this member must not serve, or null.
   */
  checkBeforeServing(): Promise<string | null> {
    return checkBeforeServing(this.#hashPorts);
  }
}
