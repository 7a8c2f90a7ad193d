import type { TimerHandle } from "@kvorum/base";
import { assess } from "../model/assessment.ts";
import { isProbedCheck, type ProbedCheck } from "../model/check.ts";
import type { Definition } from "../model/definition.ts";
import { healthKey, type InstanceName, NODE_CHECKS } from "../model/keys.ts";
import type { CheckResult, CheckStatus } from "../model/records.ts";
import type { CatalogView } from "../view/catalog-view.ts";
import { factsOf, type Instance } from "../view/instance.ts";
import type { FairQueue } from "./fair-queue.ts";
import { nextHealth } from "./flap-damping.ts";
import { WRITE_RETRY_MS } from "./limits.ts";
import { ProbeLoop, type TimePorts } from "./probe-loop.ts";

/**
 * A write that is committed as one transaction. The transaction must take effect only if
 * `definitionRevision` and `healthRevision` are still current and the checker is still live.
 */
export interface HealthWrite extends InstanceName {
  readonly definitionRevision: number;
  /** The revision of the health key, or 0 if the key does not exist. */
  readonly healthRevision: number;
  /** The lease of the definition key. The instance's other keys are attached to the same lease. */
  readonly lease: bigint | null;
  /** The new value of the health key. Null deletes the key, and undefined leaves it unchanged. */
  readonly health: string | null | undefined;
  /** The new value of the listing key. Null deletes the key, and undefined leaves it unchanged. */
  readonly listing: string | null | undefined;
  /** If true, the write deletes all keys of the instance instead of updating them. */
  readonly isExpired: boolean;
  /** For the log. */
  readonly reasons: readonly string[];
}

/** The dependencies of an instance monitor. Their methods must not reject. */
export interface MonitorPorts extends TimePorts {
  readonly view: CatalogView;
  probe(instance: Instance, check: ProbedCheck): Promise<CheckResult>;
  /** Whether the instance's service has another listed instance that `view` does not contain. */
  readonly hasRemotePeer?: (instance: InstanceName) => boolean;
  /** Resolves with true after a round trip to a quorum. */
  isConnected(): Promise<boolean>;
  /**
   * Sends the write. The monitor reads the outcome from the view, and retries a write that had no
   * effect.
   */
  write(write: HealthWrite): Promise<void>;
}

/** The state that all monitors of one checker share. */
export interface MonitorContext {
  readonly ports: MonitorPorts;
  readonly probes: FairQueue;
  readonly writes: FairQueue;
  /** The monitors whose instances are kept unlisted by flap damping. */
  readonly held: Set<InstanceMonitor>;
  acceptsFailure(): Promise<boolean>;
}

interface Probed {
  /** The check as JSON. */
  readonly settings: string;
  loop: ProbeLoop | null;
  /** A state change that has not yet appeared in the view. */
  unwritten: CheckStatus | null;
}

/**
 * Runs the checks of one instance and updates its health and listing to match the results. The
 * stored health is the source of truth. The monitor keeps only counts of consecutive results and
 * unwritten changes in memory, so nothing important is lost when another checker takes over.
 */
export class InstanceMonitor {
  readonly #context: MonitorContext;
  readonly #probed = new Map<string, Probed>();
  #instance: Instance;
  #timer: TimerHandle | null = null;
  #queued: TimerHandle | null = null;
  /** "settling" lasts from the end of a write until the view changes or `WRITE_RETRY_MS` has passed. */
  #phase: "idle" | "writing" | "settling" | "stopped" = "idle";

  /** @param instance - must have a definition. If it is invalid, the monitor unlists the instance. */
  constructor(instance: Instance, context: MonitorContext) {
    this.#context = context;
    this.#instance = instance;
    this.update(instance);
  }

  get instance(): Instance {
    return this.#instance;
  }

  get isProbed(): boolean {
    return this.#probed.size > 0;
  }

  /** Probes all checks ahead of schedule, and resolves with true if any probe fails. */
  async failsNow(): Promise<boolean> {
    const results = await Promise.all(
      [...this.#probed.values()].map(({ loop }) => loop!.failsNow()),
    );
    return results.includes(true);
  }

  update(instance: Instance): void {
    this.#instance = instance;
    const checks = instance.definition?.checks.filter(isProbedCheck) ?? [];
    const current = new Set(checks.map((check) => JSON.stringify(check)));
    for (const [id, probed] of this.#probed) {
      if (!current.has(probed.settings)) {
        probed.loop?.stop();
        this.#probed.delete(id);
      } else if (probed.unwritten !== null && isSame(probed.unwritten, this.#viewed(id)))
        probed.unwritten = null;
    }
    for (const check of checks) if (!this.#probed.has(check.id)) this.#startProbing(check);
    if (this.#phase === "settling") this.#phase = "idle";
    this.reconcile();
  }

  stop(): void {
    this.#phase = "stopped";
    this.#timer?.cancel();
    this.#queued?.cancel();
    this.#context.held.delete(this);
    for (const { loop } of this.#probed.values()) loop?.stop();
  }

  /** Queues a write if the stored keys differ from what they should be. */
  reconcile(): void {
    if (this.#phase === "idle" && this.#plan() !== null)
      this.#queued = this.#context.writes.add(this.#instance.service, this.#write);
  }

  get #definition(): Definition {
    return this.#instance.definition!;
  }

  #viewed(id: string): CheckStatus {
    return this.#instance.checks.find((status) => status.id === id)!;
  }

  #startProbing(check: ProbedCheck): void {
    const context = this.#context;
    const probed: Probed = { settings: JSON.stringify(check), loop: null, unwritten: null };
    const status = (): CheckStatus => probed.unwritten ?? this.#viewed(check.id);
    this.#probed.set(check.id, probed);
    probed.loop = new ProbeLoop(
      check,
      {
        status,
        enqueue: (job) => context.probes.add(this.#instance.service, job),
        probe: () => context.ports.probe(this.#instance, check),
        isConnected: () => context.ports.isConnected(),
        acceptsFailure: () => context.acceptsFailure(),
        onResult: (next) => {
          const hasChanged = !isSame(next, status());
          if (hasChanged) probed.unwritten = next;
          if (hasChanged || next.state === "critical") this.reconcile();
        },
      },
      context.ports,
    );
  }

  /**
   * Recomputes the write before sending it, because the state may have changed while the job was
   * queued.
   */
  readonly #write = async (): Promise<void> => {
    const write = this.#phase === "idle" ? this.#plan() : null;
    if (write === null) return;
    const planned = this.#instance;
    this.#phase = "writing";
    await this.#context.ports.write(write);
    if (this.#phase !== "writing") return;
    this.#phase = this.#instance === planned ? "settling" : "idle";
    this.#wakeAfter(WRITE_RETRY_MS);
    this.reconcile();
  };

  #wakeAfter(delayMs: number): void {
    this.#timer?.cancel();
    if (delayMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#context.ports.timers.after(delayMs, () => {
      if (this.#phase === "settling") this.#phase = "idle";
      this.reconcile();
    });
  }

  /** Also deletes the health, which would be outdated by the time the definition is repaired. */
  #planUnlisting(): HealthWrite {
    const { service, id, keys, reasons } = this.#instance;
    return {
      service,
      id,
      definitionRevision: keys.unreadableDefinition!.revision,
      healthRevision: this.#context.ports.view.revisionOfKey(healthKey(this.#instance)),
      lease: null,
      health: null,
      listing: null,
      isExpired: false,
      reasons,
    };
  }

  #plan(): HealthWrite | null {
    if (this.#instance.definition === null) return this.#planUnlisting();
    const { view, clock, hasRemotePeer } = this.#context.ports;
    const { service, id, keys } = this.#instance;
    const definition = this.#definition;
    const nowMs = Math.floor(clock.wallMs());
    const statuses = this.#statuses(nowMs);
    const stored = keys.health?.value ?? null;
    const health = nextHealth(
      stored,
      statuses,
      nowMs,
      () =>
        definition.ignoresFlapping !== true &&
        (view.local.instances(service).some((other) => other.isListed && other.id !== id) ||
          hasRemotePeer?.(this.#instance) === true),
    );
    const heldUntilMs = health?.heldUntilMs || Number.POSITIVE_INFINITY;
    if (heldUntilMs === Number.POSITIVE_INFINITY) this.#context.held.delete(this);
    else this.#context.held.add(this);
    const expiresMs = this.#expiresMs(statuses);
    const isExpired = expiresMs <= nowMs;
    this.#wakeAfter(isExpired ? WRITE_RETRY_MS : Math.min(heldUntilMs, expiresMs) - nowMs);

    const facts = factsOf(keys, definition, view.nodeFacts(definition.node));
    const assessment = assess({ ...facts, health });
    const listingValue = service === NODE_CHECKS ? null : assessment.listingValue;
    const { revision, lease } = keys.definition!;
    const isHealthCurrent =
      JSON.stringify(health) === JSON.stringify(stored) &&
      (keys.health ?? { lease }).lease === lease;
    const isListingCurrent =
      listingValue === (keys.listing?.text ?? null) && (keys.listing ?? { lease }).lease === lease;
    if (isHealthCurrent && isListingCurrent && !isExpired) return null;
    return {
      service,
      id,
      definitionRevision: revision,
      healthRevision: view.revisionOfKey(healthKey(this.#instance)),
      lease,
      health: isHealthCurrent ? undefined : health && JSON.stringify(health),
      listing: isListingCurrent ? undefined : listingValue,
      isExpired,
      reasons: assessment.reasons,
    };
  }

  /** Returns the statuses to store. A probed check has no status until its first result. */
  #statuses(nowMs: number): CheckStatus[] {
    return this.#instance.checks.flatMap((viewed) => {
      const probed = this.#probed.get(viewed.id);
      if (probed === undefined) return [{ ...viewed, sinceMs: viewed.sinceMs || nowMs }];
      const status = probed.unwritten ?? viewed;
      return status.sinceMs === 0 ? [] : [status];
    });
  }

  /**
   * Returns the time at which the instance expires. A stored failure may be days old, so it counts
   * toward expiry only after this checker has also observed the failure.
   */
  #expiresMs(statuses: readonly CheckStatus[]): number {
    const { checks, deregisterAfterMs } = this.#definition;
    if (this.#instance.keys.definition!.lease !== null) return Number.POSITIVE_INFINITY;
    const deadlinesMs = statuses.flatMap(({ id, state, sinceMs }) => {
      const delayMs = checks.find((one) => one.id === id)!.deregisterAfterMs ?? deregisterAfterMs;
      const isFailing = state === "critical" && (this.#probed.get(id)?.loop?.isFailing ?? true);
      return isFailing && delayMs > 0 ? [sinceMs + delayMs] : [];
    });
    return Math.min(...deadlinesMs);
  }
}

function isSame(a: CheckStatus, b: CheckStatus): boolean {
  return a.state === b.state && a.sinceMs === b.sinceMs;
}
