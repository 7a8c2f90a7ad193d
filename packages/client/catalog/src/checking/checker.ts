import type { InstanceName } from "../model/keys.ts";
import type { CatalogChange } from "../view/catalog-view.ts";
import { hasInvalidDefinition, type Instance } from "../view/instance.ts";
import { FairQueue } from "./fair-queue.ts";
import { InstanceMonitor, type MonitorContext, type MonitorPorts } from "./instance-monitor.ts";
import {
  CONFIRMATION_DELAY_MS,
  MAX_PROBES_IN_FLIGHT,
  MAX_PROBES_PER_SERVICE,
  MAX_WRITES_IN_FLIGHT,
  SAMPLE_SIZE,
  SAMPLE_TIMEOUT_MS,
} from "./limits.ts";

export interface CheckerPorts extends MonitorPorts {
  /** Whether this checker is responsible for a local instance that has a definition, valid or not. */
  owns(instance: Instance): boolean;
  /**
   * Hands all instances over to the other checkers. If no other checker exists, changes nothing and
   * resolves with false. Must not reject. Agents do not provide this method.
   *
   * @param sample - the instances of which most have failed.
   */
  readonly resign?: (sample: readonly InstanceName[]) => Promise<boolean>;
}

/** Monitors the instances that a member or an agent is responsible for, until `stop()`. */
export class Checker {
  readonly #ports: CheckerPorts;
  readonly #context: MonitorContext;
  readonly #monitors = new Map<string, InstanceMonitor>();
  readonly #unsubscribe: () => void;
  /** The outcome of the latest sample. All failures within one second share the same sample. */
  #sample = { startMs: Number.NEGATIVE_INFINITY, hasResigned: Promise.resolve(false) };
  /** The handover that is in progress or has succeeded. */
  #resignation: Promise<boolean> | null = null;

  constructor(ports: CheckerPorts) {
    this.#ports = ports;
    this.#context = {
      ports,
      probes: new FairQueue(ports.timers, MAX_PROBES_IN_FLIGHT, MAX_PROBES_PER_SERVICE),
      writes: new FairQueue(ports.timers, MAX_WRITES_IN_FLIGHT, MAX_WRITES_IN_FLIGHT),
      held: new Set(),
      acceptsFailure: () => this.#acceptsFailure(),
    };
    this.#unsubscribe = ports.view.subscribe((change) => this.#onChange(change));
    if (ports.view.isLoaded) this.#reassign();
  }

  get instanceCount(): number {
    return this.#monitors.size;
  }

  /** The number of probes that are due but wait for a free slot. */
  get waitingProbeCount(): number {
    return this.#context.probes.waitingCount;
  }

  /** Call this when the result of `hasRemotePeer` may have changed. */
  reconsiderHolds(): void {
    for (const monitor of [...this.#context.held]) monitor.reconcile();
  }

  stop(): void {
    this.#unsubscribe();
    for (const monitor of this.#monitors.values()) monitor.stop();
    this.#monitors.clear();
  }

  #onChange({ instances, checkersChanged }: CatalogChange): void {
    const services = new Set<string>();
    for (const { previous, current } of instances) {
      const { datacenter, service, id } = (current ?? previous)!;
      if (datacenter !== this.#ports.view.layout.datacenter) continue;
      this.#assign(`${service}/${id}`, current);
      services.add(service);
    }
    if (checkersChanged) this.#reassign();
    // A hold is lifted when the service loses its last listed instance.
    for (const monitor of [...this.#context.held])
      if (services.has(monitor.instance.service)) monitor.reconcile();
  }

  #reassign(): void {
    const { local, nodeChecks } = this.#ports.view;
    for (const instance of [...local.all(), ...nodeChecks.all()])
      this.#assign(`${instance.service}/${instance.id}`, instance);
  }

  #assign(path: string, instance: Instance | null): void {
    const monitor = this.#monitors.get(path);
    const needsMonitor =
      instance !== null && (instance.definition !== null || hasInvalidDefinition(instance));
    if (!needsMonitor || !this.#ports.owns(instance)) {
      monitor?.stop();
      this.#monitors.delete(path);
    } else if (monitor === undefined)
      this.#monitors.set(path, new InstanceMonitor(instance, this.#context));
    else if (monitor.instance !== instance) monitor.update(instance);
  }

  /**
   * Before a failure is written, probes a sample of the targets to detect whether this checker
   * itself has lost connectivity. The regular probes would reveal that too late: they are spread
   * over their interval, so many instances would be unlisted first.
   */
  async #acceptsFailure(): Promise<boolean> {
    const { clock, resign } = this.#ports;
    if (resign === undefined) return true;
    const startMs = clock.monotonicMs();
    if (startMs - this.#sample.startMs >= CONFIRMATION_DELAY_MS) {
      const sample = this.#chooseSample();
      const names = sample.map(({ instance }) => instance);
      const hasResigned = this.#mostFail(sample).then(
        (isCutOff) => isCutOff && this.#resignOnce(() => resign(names)),
      );
      this.#sample = { startMs, hasResigned };
    }
    return !(await this.#sample.hasResigned);
  }

  #resignOnce(resign: () => Promise<boolean>): Promise<boolean> {
    this.#resignation ??= resign().then((hasResigned) => {
      if (!hasResigned) this.#resignation = null;
      return hasResigned;
    });
    return this.#resignation;
  }

  /** Returns no sample if there are too few instances, or if no checker could take over. */
  #chooseSample(): InstanceMonitor[] {
    const listed = [...this.#monitors.values()].filter(
      ({ isProbed, instance }) => isProbed && instance.isListed,
    );
    const { checkers } = this.#ports.view;
    const successors = [...checkers.values()].filter(({ value }) => value.canProbe).length - 1;
    if (listed.length < SAMPLE_SIZE || successors < 1) return [];
    const step = listed.length / SAMPLE_SIZE;
    return Array.from({ length: SAMPLE_SIZE }, (_, at) => listed[Math.floor(at * step)]!);
  }

  /** Resolves with true if most of the sample's probes fail, as soon as the outcome is certain. */
  #mostFail(sample: readonly InstanceMonitor[]): Promise<boolean> {
    const { timers } = this.#ports;
    if (sample.length === 0) return Promise.resolve(false);
    return new Promise((resolve) => {
      const timer = timers.after(SAMPLE_TIMEOUT_MS, () => resolve(false));
      const counts = { failed: 0, passed: 0 };
      for (const monitor of sample) {
        void monitor.failsNow().then((fails) => {
          counts[fails ? "failed" : "passed"]++;
          if (counts.failed <= SAMPLE_SIZE / 2 && counts.passed < SAMPLE_SIZE / 2) return;
          timer.cancel();
          resolve(counts.failed > SAMPLE_SIZE / 2);
        });
      }
    });
  }
}
