/**
 * Observes the local member and performs the steps that the policy chooses. Every action is an
 * ordinary API call by the system identity, so it passes auth and appears in the audit log.
 */

import { scanUsage } from "@kvorum/feature-kit";
import { type Init, etcdserverpb as pb } from "@kvorum/proto";
import { type ExtensionHost, LocalCallError } from "@kvorum/server/extension";
import { kv, type Method, maintenance, pause } from "@kvorum/transport";
import { type Clearance, defragClearance } from "./defrag-order.ts";
import type { Flags } from "./flags.ts";
import { HistoryWindow } from "./history-window.ts";
import {
  CHECK_INTERVAL_MS,
  DISARM_WINDOW_MS,
  QUEUE_POLL_INTERVAL_MS,
  RECENT_ACTIONS,
  RETRY_INTERVAL_MS,
} from "./limits.ts";
import { type CountAction, registerMetrics } from "./metrics.ts";
import { type Blocker, type Modes, nextStep, type SpaceState, type Step } from "./policy.ts";
import { remedies } from "./remedies.ts";
import type { Action, PastAction, SpaceSection } from "./section.ts";

const { NOSPACE, CORRUPT } = pb.AlarmType;

export class Maintainer {
  readonly #host: ExtensionHost<Flags>;
  readonly #modes: Modes;
  readonly #history: HistoryWindow;
  readonly #count: CountAction;
  #activity: SpaceSection["activity"] = "idle";
  #blocker: Blocker | null = null;
  #recent: readonly PastAction[] = [];
  #queuedSinceMs: number | null = null;
  /**
   * The revision of the compaction that had finished by the previous check. The backend has since
   * committed the removal of the compacted revisions.
   */
  #settledRevision: number | null = null;
  #lastDefrag: SpaceState["lastDefrag"] = null;
  #disarmTimesMs: readonly number[] = [];

  constructor(host: ExtensionHost<Flags>) {
    const { flags } = host;
    this.#host = host;
    this.#modes = {
      autoDefrag: flags["auto-defrag"],
      autoSpaceRecovery: flags["auto-space-recovery"],
    };
    this.#history = new HistoryWindow(flags["auto-space-min-history"]);
    this.#count = registerMetrics(host.metrics, () => this.section());
  }

  section(): SpaceSection {
    return {
      ...this.#modes,
      activity: this.#activity,
      blocker: this.#blocker,
      recent: this.#recent,
    };
  }

  async run(): Promise<void> {
    const { stopping, timers } = this.#host;
    try {
      while (!stopping.aborted) {
        const step = nextStep(this.#modes, this.#observe());
        await pause(await this.#perform(step), stopping, timers);
      }
    } finally {
      // Other members must not wait for a task that has failed.
      this.#setActivity("idle");
    }
  }

  #observe(): SpaceState {
    const { clock, flags, replica } = this.#host;
    const { compactRevision, revision, space } = replica;
    const nowMs = clock.monotonicMs();
    const alarms = replica.alarms();
    const isCompacting = space.isCompacting || compactRevision !== this.#settledRevision;
    this.#settledRevision = space.isCompacting ? null : compactRevision;
    return {
      ...space,
      nowMs,
      localId: replica.id,
      memberIds: replica.members().map(({ ID }) => ID),
      revision,
      compactRevision,
      compactableRevision: this.#history.observe(nowMs, revision),
      isCompacting,
      noSpaceIds: alarms.filter(({ alarm }) => alarm === NOSPACE).map(({ memberID }) => memberID),
      isCorrupt: alarms.some(({ alarm }) => alarm === CORRUPT),
      lastDefrag: this.#lastDefrag,
      disarmTimesMs: this.#disarmTimesMs,
      maxDisarms: flags["auto-space-max-disarms"],
    };
  }

  /** Returns the delay before the next check. */
  async #perform(step: Step): Promise<number> {
    if (step.action !== "defragment") this.#queuedSinceMs = null;
    switch (step.action) {
      case "none":
        this.#setActivity("idle");
        return CHECK_INTERVAL_MS;
      case "blocked": {
        const isNew = this.#block(step.blocker);
        if (isNew && step.blocker === "disarm_limit") await this.#logLargestPrefixes();
        return CHECK_INTERVAL_MS;
      }
      case "compact":
        return (await this.#compact(step.revision)) ? CHECK_INTERVAL_MS : RETRY_INTERVAL_MS;
      case "disarm":
        return (await this.#disarm(step.memberId)) ? CHECK_INTERVAL_MS : RETRY_INTERVAL_MS;
      case "defragment":
        return await this.#defragmentInOrder(step.isUrgent);
    }
  }

  #compact(revision: number): Promise<boolean> {
    return this.#act("compact", { revision }, async () => {
      try {
        await this.#call(kv.compact, { revision });
      } catch (error) {
        // Another member has compacted at least as far.
        if (!(error instanceof LocalCallError) || error.code !== "Compacted") throw error;
      }
    });
  }

  #disarm(memberID: bigint): Promise<boolean> {
    const { clock, replica } = this.#host;
    return this.#act("disarm", { "member-id": memberID.toString(16) }, async () => {
      const action = pb.AlarmAction.DEACTIVATE;
      await this.#call(maintenance.alarm, { action, memberID, alarm: NOSPACE });
      if (memberID !== replica.id) return;
      const nowMs = clock.monotonicMs();
      const recent = this.#disarmTimesMs.filter((atMs) => nowMs - atMs < DISARM_WINDOW_MS);
      this.#disarmTimesMs = [...recent, nowMs];
    });
  }

  async #defragmentInOrder(isUrgent: boolean): Promise<number> {
    const { clock } = this.#host;
    const clearance = await this.#claimDefrag(isUrgent);
    if (clearance === "unhealthy") {
      this.#queuedSinceMs = null;
      this.#block("unhealthy");
      return RETRY_INTERVAL_MS;
    }
    if (clearance === "wait") {
      this.#setActivity("queued");
      return QUEUE_POLL_INTERVAL_MS;
    }
    const succeeded = await this.#act("defragment", {}, () =>
      this.#call(maintenance.defragment, {}),
    );
    this.#queuedSinceMs = null;
    this.#lastDefrag = { atMs: clock.monotonicMs(), hasFailed: !succeeded };
    return CHECK_INTERVAL_MS;
  }

  /** See defrag-order.ts for the protocol. */
  async #claimDefrag(isUrgent: boolean): Promise<Clearance> {
    const host = this.#host;
    this.#queuedSinceMs ??= host.clock.monotonicMs();
    const request = { isUrgent, queuedMs: host.clock.monotonicMs() - this.#queuedSinceMs };
    if (this.#blocker !== "unhealthy") this.#setActivity("queued");
    const clearance = defragClearance(await host.clusterStatus(), request);
    if (clearance !== "proceed") return clearance;
    this.#setActivity("defragment");
    const confirmed = defragClearance(await host.clusterStatus(), request);
    return host.stopping.aborted ? "wait" : confirmed;
  }

  /** Runs, logs and counts one action. Returns whether it succeeded. */
  async #act(
    action: Action,
    details: Readonly<Record<string, string | number>>,
    work: () => Promise<void>,
  ): Promise<boolean> {
    const { clock, log } = this.#host;
    const fields = { action, ...details };
    this.#setActivity(action);
    log.info("automatic maintenance started", { ...fields, ...this.#sizeFields() });
    let succeeded = true;
    try {
      await work();
      log.info("automatic maintenance finished", { ...fields, ...this.#sizeFields() });
    } catch (error) {
      if (!(error instanceof LocalCallError)) throw error;
      succeeded = false;
      log.warn("automatic maintenance failed", { ...fields, error: error.message });
    }
    this.#count(action, succeeded ? "success" : "failure");
    const time = new Date(clock.wallMs()).toISOString();
    this.#recent = [{ action, time, succeeded }, ...this.#recent].slice(0, RECENT_ACTIONS);
    this.#setActivity("idle");
    return succeeded;
  }

  /**
   * The call has no timeout, because the member applies its own timeout to proposals and
   * defragmenting a large file takes a long time.
   */
  async #call<Request>(method: Method<Request, unknown>, request: Init<Request>): Promise<void> {
    await this.#host.openCall(method.path, { identity: "system" }).unary(method.encode(request));
  }

  async #logLargestPrefixes(): Promise<void> {
    const { prefixes } = await scanUsage(this.#host, { depth: 2, top: 5 });
    this.#host.log.warn("largest key prefixes", {
      prefixes: prefixes.map(
        ({ historyBytes, liveBytes, prefix }) =>
          `${Buffer.from(prefix, "latin1")}: ${liveBytes} bytes live, ${historyBytes} bytes of history`,
      ),
    });
  }

  /** Returns whether the blocker is new. */
  #block(blocker: Blocker): boolean {
    if (blocker === this.#blocker) return false;
    this.#activity = "blocked";
    this.#blocker = blocker;
    this.#host.log.warn("automatic maintenance is blocked", {
      reason: blocker,
      remedy: remedies[blocker],
      ...this.#sizeFields(),
    });
    return true;
  }

  #setActivity(activity: Exclude<SpaceSection["activity"], "blocked">): void {
    this.#activity = activity;
    this.#blocker = null;
  }

  #sizeFields(): Readonly<Record<string, number>> {
    const { sizeBytes, sizeInUseBytes } = this.#host.replica.space;
    return { "db-size-bytes": sizeBytes, "db-size-in-use-bytes": sizeInUseBytes };
  }
}
