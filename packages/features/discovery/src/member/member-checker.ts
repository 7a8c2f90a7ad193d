/** Runs this member's share of the health checks. */

import { randomInt } from "node:crypto";
import { setMaxListeners } from "node:events";
import { onAbortUntil } from "@kvorum/base/system";
import {
  assignedChecker,
  type CatalogView,
  Checker,
  type CheckerRecord,
  type CheckResult,
  checkerKey,
  DEFINITION_VERSION,
  type HealthWrite,
  type InstanceName,
  isNetworkCheck,
  type ProbedCheck,
} from "@kvorum/catalog";
import { localClient } from "@kvorum/feature-kit/local-client";
import type { Etcd, Lease } from "@kvorum/library";
import type { ExtensionHost } from "@kvorum/server/extension";
import { pause } from "@kvorum/transport";
import { AllowList } from "../probing/allow-list.ts";
import { writeHealth } from "../probing/health-writer.ts";
import { probeNetwork } from "../probing/network-probe.ts";
import { withSecrets } from "./check-secrets.ts";
import type { Flags } from "./flags.ts";
import { publishFreeSpace } from "./free-space.ts";
import { type HandoverPorts, liveSuccessors, untilSampleAgrees } from "./handover.ts";
import { listenerPorts } from "./listener-ports.ts";
import type { CatalogMetrics } from "./metrics.ts";

/**
 * How long the instances assigned to a crashed member remain unchecked, excluding the time for a
 * leader election.
 */
const CHECKER_TTL_SECONDS = 5;
/** How long to wait for a successor's renewal, as a share of the TTL. Renewals are a third apart. */
const RENEWAL_WAIT_SHARE = 0.6;
/** A quorum round trip that exceeds this timeout is treated as a network partition. */
const QUORUM_TIMEOUT_MS = 1000;
/**
 * Timeout for the handover at shutdown. If the handover does not complete, the lease expires
 * instead.
 */
const RELEASE_TIMEOUT_MS = 500;
const LEADER_POLL_MS = 250;
/** Failed writes are retried every second, but logged only this often. */
const WARNING_INTERVAL_MS = 30_000;

/**
 * One period during which this member is a checker. Each term has a lease and lasts as long as that
 * lease.
 */
interface Term {
  readonly etcd: Etcd;
  readonly lease: Lease;
  /** Aborted when the term is over. */
  readonly end: AbortController;
}

export class MemberChecker {
  readonly #host: ExtensionHost<Flags>;
  readonly #view: CatalogView;
  readonly #metrics: CatalogMetrics;
  readonly #allowList: AllowList;
  #checker: Checker | null = null;
  #hasResigned = false;
  /** The instances whose failures caused the last resignation. */
  #sample: readonly InstanceName[] = [];
  #warnedMs = Number.NEGATIVE_INFINITY;
  #memberPorts = { atMs: Number.NEGATIVE_INFINITY, ports: new Set<number>() };

  constructor(host: ExtensionHost<Flags>, view: CatalogView, metrics: CatalogMetrics) {
    this.#host = host;
    this.#view = view;
    this.#metrics = metrics;
    this.#allowList = new AllowList(host.flags["health-check-allow"]);
  }

  measure(): void {
    this.#metrics.assigned.set(this.#checker?.instanceCount ?? 0);
    this.#metrics.waitingProbes.set(this.#checker?.waitingProbeCount ?? 0);
  }

  async run(): Promise<void> {
    const { clock, timers, ready, openCall, replica, stopping } = this.#host;
    // This client outlives `stopping`, so that it can revoke the lease.
    const open = new AbortController().signal;
    const etcd = localClient({ clock, timers, ready, openCall, stopping: open }, "system");
    try {
      while (!stopping.aborted) {
        this.#hasResigned = false;
        const { leaderId, isLearner } = replica.status();
        if (leaderId !== 0n && !isLearner) await this.#serveTerm(etcd);
        if (this.#hasResigned)
          await untilSampleAgrees(this.#handoverPorts(etcd), this.#sample, stopping);
        else await pause(LEADER_POLL_MS, stopping, timers);
      }
    } finally {
      etcd.close();
    }
  }

  get #id(): string {
    return this.#host.replica.id.toString(16);
  }

  async #serveTerm(etcd: Etcd): Promise<void> {
    const { config, flags, log, stopping } = this.#host;
    const call = { signal: stopping, timeoutMs: CHECKER_TTL_SECONDS * 1000 };
    const lease = await etcd.lease(CHECKER_TTL_SECONDS, call);
    const end = new AbortController();
    setMaxListeners(0, end.signal);
    for (const signal of [stopping, lease.signal]) {
      onAbortUntil(signal, end.signal, () => end.abort());
    }
    try {
      const canProbe = flags["health-check-allow"].length > 0;
      const record: CheckerRecord = {
        name: config.name,
        canProbe,
        definitionVersion: DEFINITION_VERSION,
        ...this.#view.layout,
      };
      const key = checkerKey(this.#id);
      const { revision } = await etcd.put(key, JSON.stringify(record), { ...call, lease });
      const term = { etcd, lease, end };
      this.#checkUntilEnd(term, revision);
      await publishFreeSpace(this.#view, this.#host.timers, end.signal, (freeSpace) =>
        this.#updateRecord(term, JSON.stringify({ ...record, freeSpace })),
      );
      if (!stopping.aborted && !this.#hasResigned)
        log.warn("health checker lost its registration; other members take over until it is back");
    } finally {
      end.abort();
      await lease.release({ timeoutMs: RELEASE_TIMEOUT_MS }).catch((error: Error) => {
        log.debug("health checker lease was not revoked and will expire", { error: error.message });
      });
    }
  }

  /** Does not restore the key if a handover has deleted it. */
  async #updateRecord({ etcd, lease, end }: Term, value: string): Promise<boolean> {
    const key = checkerKey(this.#id);
    try {
      const write = { if: [{ key, lease }], do: [{ put: key, value, lease }] };
      return (await etcd.transaction(write, { signal: end.signal })).succeeded;
    } catch (error) {
      if (!end.signal.aborted) this.#warn("failed to publish the catalog's free memory", error);
      return false;
    }
  }

  #handoverPorts(etcd: Etcd): HandoverPorts {
    const { clock, timers, replica, stopping } = this.#host;
    return {
      view: this.#view,
      clock,
      timers,
      raftTerm: () => replica.status().term,
      remainingSeconds: async (lease) =>
        (await etcd.timeToLive(lease, { signal: stopping }))?.remainingSeconds ?? null,
      probe: (name, check) => this.#probe(name, check, stopping),
    };
  }

  #checkUntilEnd(term: Term, revision: number): void {
    const { clock, timers } = this.#host;
    const { lease, end } = term;
    if (end.signal.aborted) return;
    const view = this.#view;
    const id = this.#id;
    const isRegistered = (): boolean => view.checkers.get(id)?.lease === lease.id;
    const checker = new Checker({
      view,
      clock,
      timers,
      random: { below: (bound) => randomInt(bound) },
      owns: (instance) => isRegistered() && assignedChecker(instance, view.checkers) === id,
      probe: (instance, check) => this.#probe(instance, check, end.signal),
      isConnected: () => this.#isConnected(),
      write: (write) => this.#write(term, write),
      resign: (sample) => this.#resign(term, sample),
    });
    this.#checker = checker;
    // If a client deletes or overwrites the checker's key, a new term starts and writes the key
    // again.
    let wasRegistered = view.revisionOfKey(checkerKey(id)) >= revision;
    const unsubscribe = view.subscribe(() => {
      wasRegistered ||= view.revisionOfKey(checkerKey(id)) >= revision;
      if (wasRegistered && !isRegistered()) end.abort();
    });
    end.signal.addEventListener("abort", () => {
      unsubscribe();
      checker.stop();
    });
  }

  async #probe(name: InstanceName, stored: ProbedCheck, signal: AbortSignal): Promise<CheckResult> {
    if (!isNetworkCheck(stored))
      return { state: "critical", reason: "only an agent runs this check" };
    const { timers, lookup, replica } = this.#host;
    const check = withSecrets(replica, name, stored);
    if (check === null)
      return { state: "critical", reason: "the check's secrets are missing; register it again" };
    const denial = (ip: string, port: number) => this.#allowList.denial(ip, port, this.#ports());
    const result = await probeNetwork(check, { timers, lookup, denial, signal });
    if (!signal.aborted) this.#metrics.probes.child(check.type, result.state).increment();
    return result;
  }

  /**
   * Returns the ports that this member listens on, plus the ports that any member advertises. The
   * result is cached for a second.
   */
  #ports(): ReadonlySet<number> {
    const { clock, config, replica } = this.#host;
    const atMs = clock.monotonicMs();
    if (atMs - this.#memberPorts.atMs > 1000) {
      const { listenClientUrls, listenClientHttpUrls, listenPeerUrls, listenMetricsUrls } = config;
      const urls = [
        ...[listenClientUrls, listenClientHttpUrls, listenPeerUrls, listenMetricsUrls]
          .flat()
          .map(({ text }) => text),
        ...replica.members().flatMap(({ clientURLs, peerURLs }) => [...clientURLs, ...peerURLs]),
      ];
      const ports = new Set(urls.map((url) => Number(/:(\d+)\/?$/.exec(url)?.[1])));
      for (const port of listenerPorts(this.#host)) ports.add(port);
      this.#memberPorts = { atMs, ports };
    }
    return this.#memberPorts.ports;
  }

  #isConnected(): Promise<boolean> {
    const { replica, timers } = this.#host;
    if (replica.status().leaderId === 0n) return Promise.resolve(false);
    return new Promise((resolve) => {
      const timer = timers.after(QUORUM_TIMEOUT_MS, () => resolve(false));
      void replica.readIndex().then((error) => {
        timer.cancel();
        resolve(error === null);
      });
    });
  }

  async #write({ etcd, lease, end }: Term, write: HealthWrite): Promise<void> {
    const isLive = { key: checkerKey(this.#id), lease };
    try {
      const isCommitted = await writeHealth(etcd, this.#view.layout.prefix, isLive, write);
      this.#metrics.writes.child(isCommitted ? "committed" : "conflict").increment();
      if (isCommitted) this.#logWrite(write);
    } catch (error) {
      // The instance's lease expired, which also deleted the instance.
      const isGone = (error as { code?: unknown }).code === "LeaseNotFound";
      this.#metrics.writes.child(isGone ? "conflict" : "failed").increment();
      if (!isGone && !end.signal.aborted) this.#warn("failed to write a health change", error);
    }
  }

  #logWrite({ service, id, listing, isExpired, reasons }: HealthWrite): void {
    const { log } = this.#host;
    const fields = { service, instance: id, reason: reasons.join("; ") };
    if (isExpired) log.info("deregistered a service instance that stayed critical", fields);
    else if (listing === null) log.info("unlisted a service instance", fields);
    else if (listing !== undefined) log.info("listed a service instance", fields);
  }

  #warn(message: string, error: unknown): void {
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs - this.#warnedMs < WARNING_INTERVAL_MS) return;
    this.#warnedMs = nowMs;
    this.#host.log.warn(message, { error: (error as Error).message });
  }

  /**
   * Resigns as a checker. The transaction requires that the successor's key still exists, so that one
   * checker remains if all checkers resign concurrently.
   */
  async #resign({ etcd, lease, end }: Term, sample: readonly InstanceName[]): Promise<boolean> {
    const waitMs = RENEWAL_WAIT_SHARE * lease.ttlSeconds * 1000;
    this.#sample = sample;
    try {
      for await (const id of liveSuccessors(
        this.#handoverPorts(etcd),
        this.#id,
        waitMs,
        end.signal,
      )) {
        const successor = this.#view.checkers.get(id);
        if (successor === undefined || end.signal.aborted) continue;
        // Set the flag before the request, because the view may observe the deletion and end the term
        // before the response arrives.
        this.#hasResigned = true;
        const isLive = { key: successor.key, lease: successor.lease! };
        const handOver = { if: [isLive], do: [{ delete: checkerKey(this.#id) }] };
        this.#hasResigned = (await etcd.transaction(handOver)).succeeded;
        if (this.#hasResigned) break;
      }
    } catch (error) {
      if (end.signal.aborted) return true;
      // A member that cannot complete the handover must not unlist any instance either.
      this.#hasResigned = true;
      this.#warn("failed to hand over the health checks", error);
    }
    if (!this.#hasResigned) return false;
    this.#metrics.resignations.increment();
    this.#host.log.warn(
      "most health checks failed together; other members take over for up to a minute",
    );
    end.abort();
    return true;
  }
}
