/**
 * An in-memory copy of the catalog, populated by the library's `followCatalog()` and
 * `readCatalog()`.
 */

import { assertFeature, bytesToUtf8 } from "@kvorum/base";
import { worstState } from "../model/assessment.ts";
import {
  type Drain,
  decodeDefinition,
  NewerDefinitionError,
  readDrain,
} from "../model/definition.ts";
import { invalid } from "../model/fields.ts";
import type { FreeSpace } from "../model/free-space.ts";
import {
  type CatalogLayout,
  INDEX_FLOOR_KEY,
  type InstanceName,
  NODE_CHECKS,
  type ParsedKey,
  parseKey,
} from "../model/keys.ts";
import { MAX_DELETED_SERVICES, MAX_VALUE_BYTES, memoryLimits } from "../model/limits.ts";
import { decodeListing } from "../model/listing.ts";
import {
  type CheckerRecord,
  type CheckResult,
  decodeBeat,
  decodeChecker,
  decodeHealth,
  decodeImport,
  decodeNode,
  decodeRetainedNode,
  type ImportRecord,
  isAgentRecord,
  type NodeRecord,
  type RetainedNode,
} from "../model/records.ts";
import { decodeImported } from "./imported.ts";
import {
  buildInstance,
  type CatalogNode,
  type Instance,
  type InstanceKeys,
  NO_KEYS,
  NO_NODE,
  type NodeFacts,
  type Stored,
  withoutAgent,
} from "./instance.ts";
import { estimateBytes, KeyBudget, type MemoryLimits, ownerOf } from "./key-budget.ts";
import { type FailedHost, isRetainedCopy, RetainedBudget } from "./retained-budget.ts";
import { type Services, ServiceTable } from "./service-table.ts";

export interface KeyUpdate {
  readonly key: string;
  /** Null for a deletion. */
  readonly entry:
    | (Omit<Stored<unknown>, "key" | "value"> & { readonly valueBytes: Uint8Array })
    | null;
}

export interface InstanceChange {
  readonly previous: Instance | null;
  readonly current: Instance | null;
}

export interface CatalogChange {
  readonly revision: number;
  /** Includes the instances of `nodeChecks`. */
  readonly instances: readonly InstanceChange[];
  /** The nodes whose record, checks or drain changed. */
  readonly nodes: readonly string[];
  readonly checkersChanged: boolean;
  readonly importsChanged: boolean;
}

export interface Datacenter {
  readonly name: string;
  readonly isLocal: boolean;
  /**
   * False for an imported data center whose copied listings have expired or are still incomplete.
   */
  readonly isAvailable: boolean;
  readonly services: Services;
}

type FullName = InstanceName & { readonly datacenter: string };

/** The changes that one call of `apply()` has made. */
class Batch {
  readonly instances = new Map<string, FullName>();
  readonly nodeChecks = new Map<string, FullName>();
  readonly nodes = new Set<string>();
  checkersChanged = false;
  importsChanged = false;
}

export class CatalogView {
  readonly layout: CatalogLayout;
  readonly #local = new ServiceTable(MAX_DELETED_SERVICES);
  readonly #nodeChecks = new ServiceTable(0);
  /** The data centers that have at least one copied listing. */
  readonly #remote = new Map<string, ServiceTable>();
  readonly #instanceKeys = new Map<string, InstanceKeys>();
  /**
   * All heartbeats, by instance path and check ID. A heartbeat may arrive before the definition
   * that declares its check.
   */
  readonly #beats = new Map<string, Map<string, CheckResult>>();
  readonly #instancesByNode = new Map<string, Set<Instance>>();
  readonly #agents = new Map<string, NodeRecord>();
  readonly #retainedNodes = new Map<string, RetainedNode>();
  readonly #nodeDrains = new Map<string, Drain>();
  readonly #checkers = new Map<string, Stored<CheckerRecord>>();
  readonly #imports = new Map<string, ImportRecord>();
  readonly #liveImports = new Map<string, true>();
  readonly #unreadable = new Map<string, string>();
  readonly #budget: KeyBudget;
  readonly #retainedBudget: RetainedBudget;
  readonly #listeners = new Set<(change: CatalogChange) => void>();
  #loadedRevision = 0;
  #isLoading = false;
  #indexFloor = 0;
  /** The revision of a data center that is not in `#remote`. */
  #remoteFloor = 1;

  constructor(layout: CatalogLayout, limits: MemoryLimits = memoryLimits()) {
    this.layout = layout;
    this.#budget = new KeyBudget(limits);
    this.#retainedBudget = new RetainedBudget(limits);
  }

  /** True if the view omits keys because of its memory limits. */
  get isIncomplete(): boolean {
    return this.#budget.isIncomplete || this.#retainedBudget.isIncomplete;
  }

  freeSpace(): FreeSpace {
    return this.#budget.freeSpace();
  }

  /** True if keys that the view omits may fit now. Only a new load can add them. */
  get needsReload(): boolean {
    return this.#budget.needsReload || this.#retainedBudget.needsReload;
  }

  /**
   * False until all keys have been read once. Until then, a service that is missing from the view
   * may still exist.
   */
  get isLoaded(): boolean {
    return this.#loadedRevision > 0;
  }

  /** True while the keys are being read. The view then mixes the states of two revisions. */
  get isLoading(): boolean {
    return this.#isLoading;
  }

  /** The revision of the last load. The view may have skipped changes up to that revision. */
  get loadedRevision(): number {
    return this.#loadedRevision;
  }

  /** The revision of the last write to `INDEX_FLOOR_KEY`, or 0. */
  get indexFloor(): number {
    return this.#indexFloor;
  }

  /** The services of this cluster. */
  get local(): Services {
    return this.#local;
  }

  /** The instances of the service `NODE_CHECKS`. `nodeFacts` includes their checks. */
  get nodeChecks(): Services {
    return this.#nodeChecks;
  }

  /** Returns null for a data center that is neither local nor imported. */
  datacenter(name: string): Datacenter | null {
    if (name === this.layout.datacenter)
      return { name, isLocal: true, isAvailable: true, services: this.#local };
    if (!this.#imports.has(name)) return null;
    const isAvailable = this.#liveImports.has(name);
    const services = this.#remote.get(name) ?? this.#newRemoteTable();
    return { name, isLocal: false, isAvailable, services };
  }

  /** The local data center, then the imports in failover order. */
  datacenters(): Datacenter[] {
    const imported = [...this.#imports]
      .sort(([a, first], [b, second]) => first.order - second.order || (a < b ? -1 : 1))
      .map(([name]) => name);
    return [...new Set([this.layout.datacenter, ...imported])].map((one) => this.datacenter(one)!);
  }

  /**
   * Returns the service's listed instances from the first available data center that has at least
   * one.
   */
  failover(service: string): Instance[] {
    for (const { isAvailable, services } of this.datacenters()) {
      const listed = services.instances(service).filter(({ isListed }) => isListed);
      if (isAvailable && listed.length > 0) return listed;
    }
    return [];
  }

  node(name: string): CatalogNode | null {
    const { node: agent, nodeDrain: drain } = this.nodeFacts(name);
    const instances = [...(this.#instancesByNode.get(name) ?? [])].sort((a, b) =>
      `${a.service}/${a.id}` < `${b.service}/${b.id}` ? -1 : 1,
    );
    if (agent === null && drain === null && instances.length === 0) return null;
    const { address = instances[0]?.host ?? "", metadata = {}, checks = [] } = agent ?? {};
    const hasAgent = isAgentRecord(agent);
    return {
      name,
      address,
      metadata,
      hasAgent,
      state: agent?.hasFailed ? "critical" : worstState(checks),
      checks,
      drain,
      instances,
    };
  }

  /** The local nodes, sorted by name. */
  nodes(): CatalogNode[] {
    const maps = [this.#agents, this.#retainedNodes, this.#nodeDrains, this.#instancesByNode];
    const names = new Set(maps.flatMap((map) => [...map.keys()]));
    for (const { id, checks } of this.#nodeChecks.all()) if (checks.length > 0) names.add(id);
    return [...names].sort().map((name) => this.node(name)!);
  }

  retainedNode(name: string): RetainedNode | null {
    return this.#retainedNodes.get(name) ?? null;
  }

  /** Returns the failed hosts that must be removed to make space for new hosts, oldest first. */
  failedHostsToEvict(): string[] {
    return this.#retainedBudget.selectEvictions(this.#failedHosts());
  }

  *#failedHosts(): Generator<FailedHost> {
    const failed = [...this.#retainedNodes]
      .filter(([name, { failedAtMs }]) => failedAtMs > 0 && !this.#agents.has(name))
      .sort(([a, first], [b, second]) => first.failedAtMs - second.failedAtMs || (a < b ? -1 : 1));
    for (const [name] of failed) yield { name, instances: this.#instancesByNode.get(name) ?? [] };
  }

  nodeFacts(name: string): NodeFacts {
    const record = this.#agents.get(name) ?? failedRecord(this.retainedNode(name));
    const nodeDrain = this.#nodeDrains.get(name) ?? null;
    const holder = this.#nodeChecks.instance(NODE_CHECKS, name);
    if (holder === null || holder.checks.length === 0) return { node: record, nodeDrain };
    const base = record ?? { address: holder.host, metadata: {}, checks: [], isAgentless: true };
    const registered = holder.definition!.checks.map(({ name, notes, type }, at) => ({
      ...holder.checks[at]!,
      name,
      notes,
      type,
    }));
    return { node: { ...base, checks: [...base.checks, ...registered] }, nodeDrain };
  }

  /** Like `nodeFacts`, but also works for an imported instance. */
  nodeFactsOf(
    { datacenter, node, keys, hasFailedHost }: Instance,
    localFacts = this.nodeFacts(node),
  ): NodeFacts {
    if (hasFailedHost) return withoutAgent(localFacts);
    if (datacenter === this.layout.datacenter) return localFacts;
    return keys.importedNode ?? NO_NODE;
  }

  /** The live checkers, by member ID. */
  get checkers(): ReadonlyMap<string, Stored<CheckerRecord>> {
    return this.#checkers;
  }

  /** The keys whose values are ignored, each with the reason. */
  get unreadable(): ReadonlyMap<string, string> {
    return this.#unreadable;
  }

  /**
   * Returns the revision of the last write to a catalog key, even if its value is unreadable.
   * Returns 0 if the key does not exist or the view omits it.
   */
  revisionOfKey(key: string): number {
    return this.#budget.revisionOf(key) ?? this.#retainedBudget.revisionOf(key) ?? 0;
  }

  /**
   * Calls `listener` synchronously after each change, and after each load. The first call is made
   * after the initial load, and reports every instance as new. The listener must not throw. Returns
   * a function that unsubscribes.
   */
  subscribe(listener: (change: CatalogChange) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Applies the updates atomically. Updates that change nothing, and unrelated keys, are skipped. */
  apply(updates: Iterable<KeyUpdate>, revision: number): void {
    const batch = new Batch();
    const indexFloor = this.#indexFloor;
    for (const update of updates) this.#update(update, batch);
    // The instances of a node depend on the node's checks, so those are rebuilt first.
    const holders = this.#rebuild(batch.nodeChecks.values(), revision);
    for (const node of batch.nodes) {
      for (const instance of this.#instancesByNode.get(node) ?? [])
        batch.instances.set(pathOf(instance), instance);
    }
    const instances = [...holders, ...this.#rebuild(batch.instances.values(), revision)];
    const { checkersChanged, importsChanged } = batch;
    const hasChanged = instances.length + batch.nodes.size > 0 || checkersChanged || importsChanged;
    const nodes = [...batch.nodes];
    if (this.isLoaded && (hasChanged || this.#indexFloor > indexFloor))
      this.#notify({ revision, instances, nodes, checkersChanged, importsChanged });
  }

  /** Starts a read of all keys, which also reconsiders the keys that the view omits. */
  startLoad(): void {
    this.#isLoading = true;
    this.#budget.startLoad();
    this.#retainedBudget.startLoad();
  }

  /** Completes a read of all keys at `revision`. Keys that are not in `found` are deleted. */
  finishLoad(found: ReadonlySet<string>, revision: number): void {
    const held = [...this.#budget.keys(), ...this.#retainedBudget.keys()];
    const missing = held.filter((key) => !found.has(key));
    this.apply(
      missing.map((key) => ({ key, entry: null })),
      revision,
    );
    const isReload = this.isLoaded;
    this.#isLoading = false;
    this.#loadedRevision = revision;
    if (isReload) {
      this.#notify({
        revision,
        instances: [],
        nodes: [],
        checkersChanged: false,
        importsChanged: false,
      });
      return;
    }
    this.#remoteFloor = revision;
    const tables = [this.#local, this.#nodeChecks, ...this.#remote.values()];
    for (const table of tables) table.raiseFloor(revision);
    this.#notify({
      revision,
      instances: tables.flatMap((one) =>
        [...one.all()].map((current) => ({ previous: null, current })),
      ),
      nodes: [
        ...new Set([
          ...this.#agents.keys(),
          ...this.#retainedNodes.keys(),
          ...this.#nodeDrains.keys(),
          ...Array.from(this.#nodeChecks.all(), ({ id }) => id),
        ]),
      ],
      checkersChanged: true,
      importsChanged: true,
    });
  }

  #notify(change: CatalogChange): void {
    for (const listener of [...this.#listeners]) listener(change);
  }

  #table({ datacenter, service }: FullName): ServiceTable {
    if (service === NODE_CHECKS) return this.#nodeChecks;
    if (datacenter === this.layout.datacenter) return this.#local;
    const table = this.#remote.get(datacenter) ?? this.#newRemoteTable();
    this.#remote.set(datacenter, table);
    return table;
  }

  /** Remote tables remember no deleted services, because there may be any number of tables. */
  #newRemoteTable(): ServiceTable {
    const table = new ServiceTable(0);
    table.raiseFloor(this.#remoteFloor);
    return table;
  }

  #budgetOf(key: ParsedKey): KeyBudget {
    return isRetainedCopy(key) ? this.#retainedBudget : this.#budget;
  }

  #update({ key, entry }: KeyUpdate, batch: Batch): void {
    if (key === INDEX_FLOOR_KEY)
      this.#indexFloor = Math.max(this.#indexFloor, entry?.revision ?? 0);
    const parsed = parseKey(this.layout, key);
    if (parsed === null) return;
    const owner = ownerOf(parsed);
    const budget = this.#budgetOf(parsed);
    if (entry === null) budget.noteDeletion(owner);
    if (budget.revisionOf(key) === entry?.revision) return;
    const removed =
      entry === null
        ? [key]
        : budget.admit(key, owner, estimateBytes(key, entry.valueBytes), entry.revision);
    if (removed === null) this.#put(key, parsed, entry!, batch);
    else for (const one of removed) this.#remove(one, batch);
  }

  #remove(key: string, batch: Batch): void {
    const parsed = parseKey(this.layout, key)!;
    this.#budgetOf(parsed).release(key, ownerOf(parsed));
    this.#unreadable.delete(key);
    this.#store(parsed, null, batch);
  }

  #put(key: string, parsed: ParsedKey, entry: NonNullable<KeyUpdate["entry"]>, batch: Batch): void {
    this.#unreadable.delete(key);
    const { valueBytes, revision, createRevision, lease } = entry;
    const metadata = { key, revision, createRevision, lease };
    try {
      if (valueBytes.length > MAX_VALUE_BYTES)
        throw invalid(`the value is larger than ${MAX_VALUE_BYTES} bytes`);
      this.#store(parsed, { ...metadata, value: bytesToUtf8(valueBytes) }, batch);
    } catch (error) {
      this.#unreadable.set(key, (error as Error).message);
      this.#store(parsed, null, batch);
      if (parsed.kind !== "definition") return;
      const path = pathOf({ ...parsed, datacenter: this.layout.datacenter });
      const value = error instanceof NewerDefinitionError ? "newer" : "invalid";
      const keys = this.#instanceKeys.get(path)!;
      this.#instanceKeys.set(path, { ...keys, unreadableDefinition: { ...metadata, value } });
    }
  }

  #store(key: ParsedKey, stored: Stored<string> | null, batch: Batch): void {
    if ("service" in key) {
      if (key.kind === "remote" && key.datacenter === this.layout.datacenter) return;
      const datacenter = key.kind === "remote" ? key.datacenter : this.layout.datacenter;
      const name = { datacenter, service: key.service, id: key.id };
      const path = pathOf(name);
      if (key.kind === "remote") {
        this.#instanceKeys.set(path, stored === null ? NO_KEYS : decodeImported(stored));
        batch.instances.set(path, name);
        return;
      }
      let keys = this.#instanceKeys.get(path) ?? NO_KEYS;
      if (key.kind === "beat") {
        this.#storeBeat(path, key.check, stored && decodeBeat(stored.value));
        if (!keys.definition?.value.checks.some(({ id }) => id === key.check)) return;
      } else keys = withKey(keys, key, stored);
      this.#instanceKeys.set(path, { ...keys, beats: this.#declaredBeats(path, keys) });
      if (key.service === NODE_CHECKS) batch.nodes.add(key.id);
      (key.service === NODE_CHECKS ? batch.nodeChecks : batch.instances).set(path, name);
      return;
    }
    const { kind, name } = key;
    if (kind === "checker") {
      setOrDelete(this.#checkers, name, decoded(stored, decodeChecker));
      batch.checkersChanged = true;
    } else if (kind === "node") {
      setOrDelete(this.#agents, name, stored && decodeNode(stored.value));
      batch.nodes.add(name);
    } else if (kind === "retainedNode") {
      setOrDelete(this.#retainedNodes, name, stored && decodeRetainedNode(stored.value));
      batch.nodes.add(name);
    } else if (kind === "nodeDrain") {
      setOrDelete(this.#nodeDrains, name, stored && readDrain(JSON.parse(stored.value)));
      batch.nodes.add(name);
    } else {
      if (kind === "import") setOrDelete(this.#imports, name, stored && decodeImport(stored.value));
      else setOrDelete(this.#liveImports, name, stored && true);
      batch.importsChanged = true;
    }
  }

  #storeBeat(path: string, check: string, beat: CheckResult | null): void {
    const beats = this.#beats.get(path) ?? new Map<string, CheckResult>();
    setOrDelete(beats, check, beat);
    setOrDelete(this.#beats, path, beats.size === 0 ? null : beats);
  }

  /**
   * Returns the heartbeats of the checks that the definition declares. At most `MAX_CHECKS` are
   * copied, no matter how many heartbeat keys a client has written.
   */
  #declaredBeats(path: string, { definition }: InstanceKeys): InstanceKeys["beats"] {
    const all = this.#beats.get(path);
    if (all === undefined || definition === null) return NO_KEYS.beats;
    const declared = new Map<string, CheckResult>();
    for (const { id } of definition.value.checks) setOrDelete(declared, id, all.get(id));
    return declared;
  }

  #rebuild(names: Iterable<FullName>, revision: number): InstanceChange[] {
    const changes: InstanceChange[] = [];
    const touched = new Map<ServiceTable, Set<string>>();
    const datacenters = new Set<string>();
    for (const name of names) {
      datacenters.add(name.datacenter);
      const table = this.#table(name);
      const keys = this.#instanceKeys.get(pathOf(name));
      assertFeature(keys !== undefined, "an instance has outlived its keys");
      const previous = table.instance(name.service, name.id);
      const isLocal = table === this.#local;
      const current = buildInstance(name, keys, (node) =>
        isLocal ? this.nodeFacts(node) : (keys.importedNode ?? NO_NODE),
      );
      if (current === null && keys.health === null && keys.unreadableDefinition === null)
        this.#instanceKeys.delete(pathOf(name));
      if (previous === null && current === null) continue;
      touched.set(table, (touched.get(table) ?? new Set<string>()).add(name.service));
      table.set(name.service, name.id, current);
      if (isLocal) this.#indexByNode(previous, current);
      changes.push({ previous, current });
    }
    for (const [table, services] of touched) table.touch(services, revision);
    for (const name of datacenters) {
      const table = this.#remote.get(name);
      if (table?.isEmpty !== true) continue;
      this.#remoteFloor = Math.max(this.#remoteFloor, table.revision);
      this.#remote.delete(name);
    }
    return changes;
  }

  #indexByNode(previous: Instance | null, current: Instance | null): void {
    const index = this.#instancesByNode;
    if (previous !== null && previous.node !== "") {
      const siblings = index.get(previous.node);
      assertFeature(
        siblings?.has(previous) === true,
        "an instance is missing from its node's index",
      );
      siblings.delete(previous);
      if (siblings.size === 0) index.delete(previous.node);
    }
    if (current !== null && current.node !== "")
      index.set(current.node, (index.get(current.node) ?? new Set<Instance>()).add(current));
  }
}

function pathOf({ datacenter, service, id }: FullName): string {
  return `${datacenter}/${service}/${id}`;
}

function failedRecord(retained: RetainedNode | null): NodeRecord | null {
  if (retained === null) return null;
  const { address, metadata } = retained;
  return { address, metadata, checks: [], isAgentless: true, hasFailed: true };
}

function setOrDelete<Value>(map: Map<string, Value>, key: string, value?: Value | null): void {
  if (value == null) map.delete(key);
  else map.set(key, value);
}

function decoded<Value>(
  stored: Stored<string> | null,
  decode: (text: string) => Value,
): Stored<Value> | null {
  return stored && { ...stored, value: decode(stored.value) };
}

function withKey(
  keys: InstanceKeys,
  key: Exclude<Extract<ParsedKey, InstanceName>, { kind: "beat" | "remote" }>,
  stored: Stored<string> | null,
): InstanceKeys {
  if (key.kind === "definition")
    return { ...keys, definition: decoded(stored, decodeDefinition), unreadableDefinition: null };
  if (key.kind === "retained") return { ...keys, retained: decoded(stored, decodeDefinition) };
  if (key.kind === "health") return { ...keys, health: decoded(stored, decodeHealth) };
  const listing = stored && { ...stored, value: decodeListing(stored.value), text: stored.value };
  const isForeign = key.kind === "listing" && key.isReadOnly;
  return isForeign ? { ...keys, foreignListing: listing } : { ...keys, listing };
}
