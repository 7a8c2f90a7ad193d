/**
 * A member's cluster-level background tasks: publishing its attributes, tracking the cluster
 * version, and raising alarms. The leader also decides the cluster
 * version. All changes go through the Raft log. See docs/spec/apply.md 3 and 7.
 */

import { membershippb } from "@kvorum/proto";
import { RequestField } from "@kvorum/store";
import type { Leading } from "../common/interfaces.ts";
import type { MemberEnvironment, MemberSettings } from "../common/member-options.ts";
import type { Disk } from "../disk/disk.ts";
import type { EffectLoop } from "../log/effect-loop.ts";
import type { Proposer } from "../log/proposer.ts";
import type { PeerReleases } from "../peers/peer-releases.ts";
import { AlarmProposals } from "./alarm-proposals.ts";
import { ClusterVersion } from "./cluster-version.ts";
import { encodeSetter } from "./membership-format.ts";
import { Publication } from "./publication.ts";
import { VersionMonitor } from "./version-monitor.ts";

export interface ClusterDutiesOptions {
  readonly disk: Disk;
  readonly settings: MemberSettings;
  readonly environment: Pick<MemberEnvironment, "clock" | "timers" | "logger">;
  readonly proposer: Proposer;
  readonly requestTimeoutMs: number;
  readonly loop: Pick<EffectLoop, "leaderId">;
  readonly leadership: Leading;
  readonly releases: PeerReleases;
  /** Called after a write to the backend's current batch. */
  readonly written: () => void;
  /** Called once the member's attributes are published. */
  readonly published: () => void;
  readonly failed: (error: unknown) => void;
}

export class ClusterDuties {
  readonly alarms: AlarmProposals;
  readonly publication: Publication;
  readonly version: ClusterVersion;

  readonly #versions: VersionMonitor;

  constructor(options: ClusterDutiesOptions) {
    const { disk, settings, proposer, requestTimeoutMs, leadership, loop, failed } = options;
    const isLeader = (): boolean => leadership.isLeader;
    const { clock, timers, logger } = options.environment;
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
  }

  start(): void {
    this.publication.start();
    this.#versions.start();
  }

  stop(): void {
    this.publication.stop();
    this.#versions.stop();
  }

  /** Call when the first entry of this leader's term has been applied. */
  leading(): void {
    this.#versions.leading();
  }
}
