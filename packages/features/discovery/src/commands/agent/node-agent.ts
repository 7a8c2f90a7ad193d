/** Publishes this host as a node, registers its services and checks them. All keys share one lease. */

import { randomInt } from "node:crypto";
import { setMaxListeners } from "node:events";
import { isDeepStrictEqual } from "node:util";
import {
  CatalogError,
  CatalogView,
  Checker,
  type CheckStatus,
  type HealthWrite,
  type InstanceName,
  instancePrefix,
  listingKey,
  type NodeRecord,
  nodeKey,
  ProbeLoop,
} from "@kvorum/catalog";
import { pause, systemClock, systemTimers } from "@kvorum/client";
import type { Etcd, Lease } from "@kvorum/library";
import { CatalogFollower, CatalogWriter } from "@kvorum/library/catalog";
import { writeHealth } from "../../probing/health-writer.ts";
import { findLayout } from "../catalog-session.ts";
import type { NodeConfig, ServiceConfig } from "./config.ts";
import { createProbe } from "./local-probes.ts";
import { abortWith, type Log, runTerms, Wakeup } from "./retry.ts";

const NODE_TTL_SECONDS = 15;
/** The minimum interval between attempts to restore keys that another client has changed. */
const REPAIR_INTERVAL_MS = 500;
const QUORUM_TIMEOUT_MS = 1000;

const time = {
  clock: systemClock,
  timers: systemTimers,
  random: { below: (bound: number) => randomInt(bound) },
};

interface Term {
  readonly view: CatalogView;
  readonly follower: CatalogFollower;
  readonly lease: Lease;
  readonly signal: AbortSignal;
}

export class NodeAgent {
  readonly #etcd: Etcd;
  readonly #config: NodeConfig;
  readonly #prefix: string;
  readonly #log: Log;
  readonly #statuses = new Map<string, CheckStatus>();
  readonly #wakeup = new Wakeup();
  /** The lease is kept across terms, so that a transient error does not deregister the services. */
  #lease: Lease | null = null;

  /** @param prefix - the prefix of the listings. If empty, the members' prefix is used. */
  constructor(etcd: Etcd, config: NodeConfig, prefix: string, log: Log) {
    this.#etcd = etcd;
    this.#config = config;
    this.#prefix = prefix;
    this.#log = log;
  }

  /** Runs until `signal` is aborted, and then deregisters. */
  async run(signal: AbortSignal): Promise<void> {
    const loops = this.#startHostChecks(signal);
    try {
      // Wait for the first result of each host check. Publishing the host earlier would unlist its
      // instances after an agent restart.
      while (!signal.aborted && [...this.#statuses.values()].some(({ sinceMs }) => sinceMs === 0))
        await this.#wakeup.wait(signal);
      await runTerms(`node ${this.#config.name}`, signal, this.#log, (end) => this.#serveTerm(end));
    } finally {
      for (const loop of loops) loop.stop();
      await this.#lease?.release().catch((error: Error) => {
        this.#log(`the node stays until its lease expires: ${error.message}`);
      });
    }
  }

  #startHostChecks(signal: AbortSignal): ProbeLoop[] {
    return this.#config.checks.map((check) => {
      const { id } = check;
      this.#statuses.set(id, { id, state: "critical", reason: "", sinceMs: 0 });
      const owner = {
        status: () => this.#statuses.get(id)!,
        enqueue: (job: () => Promise<void>) => systemTimers.soon(() => void job()),
        probe: createProbe(check, signal),
        isConnected: () => Promise.resolve(true),
        acceptsFailure: () => Promise.resolve(true),
        onResult: (status: CheckStatus) => {
          if (status === this.#statuses.get(id)) return;
          this.#statuses.set(id, status);
          this.#log(`host check ${id} is ${status.state}: ${status.reason}`);
          this.#wakeup.notify();
        },
      };
      return new ProbeLoop(check, owner, time);
    });
  }

  async #serveTerm(end: AbortController): Promise<void> {
    const { signal } = end;
    setMaxListeners(0, signal);
    const etcd = this.#etcd;
    const view = new CatalogView(await findLayout(etcd, this.#prefix));
    if (this.#lease?.isAlive !== true) this.#lease = await etcd.lease(NODE_TTL_SECONDS, { signal });
    const lease = this.#lease;
    abortWith(end, lease.signal);
    const follower = new CatalogFollower(etcd, view, { prefixes: this.#prefixes(view) });
    const term = { view, follower, lease, signal };
    view.subscribe(() => this.#wakeup.notify());
    const checker = this.#startChecker(term);
    try {
      await Promise.all([follower.run(signal), this.#maintainKeys(term)]);
    } finally {
      checker.stop();
    }
    if (!lease.isAlive) this.#log("the lease was lost; registering again");
  }

  /**
   * Returns the prefixes to watch. They cover only this host's keys, so that each change is not
   * sent to every agent.
   */
  #prefixes({ layout }: CatalogView): string[] {
    const all = [
      nodeKey(this.#config.name),
      ...this.#config.services.flatMap((one) => [
        instancePrefix(one),
        listingKey(layout.prefix, one),
      ]),
    ];
    return all.filter((one) => !all.some((other) => other !== one && one.startsWith(other)));
  }

  /**
   * Takes over the keys from any previous agent, and restores the keys if they are deleted or
   * edited.
   */
  async #maintainKeys({ view, follower, lease, signal }: Term): Promise<void> {
    const etcd = this.#etcd;
    const { name, address, metadata, services } = this.#config;
    const key = nodeKey(name);
    const writer = new CatalogWriter(etcd, view.layout.prefix);
    let written = { value: "", revision: 0 };
    await follower.reaches(1, signal);
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const record: NodeRecord = { address, metadata, checks: [...this.#statuses.values()] };
      const value = JSON.stringify(record);
      if (written.value !== value || view.revisionOfKey(key) !== written.revision) {
        const holder = (await etcd.entry(key, { signal }))?.lease ?? lease.id;
        if (!isFirst && holder !== lease.id) {
          // Let the lease expire instead of revoking it. The other agent may not have moved the
          // services to its lease yet, and a revocation would deregister them.
          this.#lease = null;
          throw new CatalogError("Conflict", `another agent has taken over the node name ${name}`);
        }
        written = { value, revision: (await etcd.put(key, value, { lease, signal })).revision };
        await follower.reaches(written.revision, signal);
      }
      for (const service of services) {
        if (isRegistered(view, service, lease, isFirst)) continue;
        await writer.register(service, service.definition, { lease: lease.id, signal });
        this.#log(`${service.service}/${service.id}: registered`);
      }
      if (isFirst) this.#log(`node ${name}: registered with address ${address}`);
      await pause(REPAIR_INTERVAL_MS, signal, systemTimers);
      await this.#wakeup.wait(signal);
    }
  }

  #startChecker({ view, lease, signal }: Term): Checker {
    const key = nodeKey(this.#config.name);
    const probes = new Map(
      this.#config.services.map((service) => [
        pathOf(service),
        new Map([...service.checks].map(([id, check]) => [id, createProbe(check, signal)])),
      ]),
    );
    return new Checker({
      ...time,
      view,
      owns: (instance) =>
        probes.has(pathOf(instance)) && instance.keys.definition?.lease === lease.id,
      // Only the ID of the stored check is used, because other clients may be able to write the key.
      probe: (instance, { id }) =>
        probes.get(pathOf(instance))!.get(id)?.() ??
        Promise.resolve({ state: "critical", reason: "the check is not in the agent's file" }),
      isConnected: () =>
        this.#etcd.entry(key, { timeoutMs: QUORUM_TIMEOUT_MS }).then(
          () => true,
          () => false,
        ),
      write: async (write) => {
        try {
          if (await writeHealth(this.#etcd, view.layout.prefix, { key, lease }, write))
            this.#logWrite(write);
        } catch (error) {
          if (!signal.aborted) this.#log(`${pathOf(write)}: ${(error as Error).message}; retrying`);
        }
      },
    });
  }

  #logWrite(write: HealthWrite): void {
    const { listing, reasons } = write;
    if (reasons.length > 0)
      this.#log(`${pathOf(write)}: ${listing === null ? "unlisted: " : ""}${reasons.join("; ")}`);
    else this.#log(`${pathOf(write)}: ${listing === undefined ? "passing" : "listed"}`);
  }
}

function pathOf({ service, id }: InstanceName): string {
  return `${service}/${id}`;
}

/**
 * If another node has taken over an instance, this agent does not reclaim it. Otherwise the two
 * agents would overwrite each other forever.
 */
function isRegistered(view: CatalogView, service: ServiceConfig, lease: Lease, isFirst: boolean) {
  const stored = view.local.instance(service.service, service.id)?.keys.definition;
  if (stored == null) return false;
  if (stored.lease !== lease.id)
    return (
      !isFirst && stored.value.isCheckedByAgent && stored.value.node !== service.definition.node
    );
  return isDeepStrictEqual({ ...stored.value, drain: null }, service.definition);
}
