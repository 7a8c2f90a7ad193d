/** Catalog writes made by instance owners and by operators. They use only v3 API calls. */

import {
  assess,
  beatKey,
  CatalogError,
  type CheckResult,
  checkName,
  type Definition,
  type Drain,
  decodeBeat,
  decodeDefinition,
  decodeHealth,
  decodeNode,
  definitionKey,
  HEALTH_STATES,
  type Health,
  healthKey,
  type InstanceName,
  instancePrefix,
  invalid,
  isNetworkCheck,
  listingKey,
  MAX_VALUE_BYTES,
  type NodeFacts,
  nodeDrainKey,
  nodeKey,
  readDrain,
  shortReason,
  type TtlCheck,
} from "@kvorum/catalog";
import type { Entry } from "../entry.ts";
import { MAX_UPDATE_ATTEMPTS } from "../limits.ts";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";
import type { Operation } from "../transaction.ts";
import { readCheckers, tryDecode, unlessDenied } from "./lenient-reads.ts";

/** The keys of one instance, read at one revision. An unreadable value is treated as absent. */
interface Current {
  readonly entries: ReadonlyMap<string, Entry>;
  readonly definition: Definition | null;
  readonly health: Health | null;
  readonly lease: bigint | null;
}

/** The keys that an instance should have. The listing is derived from them. */
interface Wanted {
  readonly definition: Definition;
  readonly health: Health | null;
  readonly lease: bigint | null;
  /** The TTL checks whose heartbeats are kept. Default: all. */
  readonly keptBeats?: ReadonlySet<string>;
}

/**
 * Writes to the service catalog. Methods throw a `CatalogError` for invalid input or an unknown
 * instance, and rethrow client errors unchanged.
 */
export class CatalogWriter {
  readonly #store: Store<string>;
  readonly #prefix: string;

  /** @param prefix - the prefix of the listings. */
  constructor(store: Store<unknown>, prefix: string) {
    this.#store = store.text();
    this.#prefix = prefix;
  }

  /**
   * Creates or replaces a definition; see `parseDefinition()`. An existing drain and the state of
   * each unchanged check are preserved. Registering the same definition again writes nothing.
   *
   * @param options.ifRevision - fails with `Conflict` unless the stored definition has this
   *   revision.
   */
  async register(
    name: InstanceName,
    definition: Definition,
    options: CallOptions & { readonly lease?: bigint | null; readonly ifRevision?: number } = {},
  ): Promise<void> {
    const { lease = null, ifRevision, ...call } = options;
    checkInstanceName(name);
    if (new TextEncoder().encode(JSON.stringify(definition)).length > MAX_VALUE_BYTES / 2)
      throw invalid(`the definition is larger than ${MAX_VALUE_BYTES / 2} bytes`);
    let kept = new Set<string>();
    await this.#requireChecker(definition, call);
    await this.#update(name, call, ({ definition: previous, entries, health }) => {
      if (ifRevision !== undefined && entries.get(definitionKey(name))?.revision !== ifRevision)
        throw new CatalogError(
          "Conflict",
          `${name.service}/${name.id} has been changed by another writer`,
        );
      const before = new Set(previous?.checks.map((check) => JSON.stringify(check)));
      const unchanged = definition.checks.filter((check) => before.has(JSON.stringify(check)));
      kept = new Set(unchanged.map(({ id }) => id));
      const checks = health?.checks.filter(({ id }) => kept.has(id)) ?? [];
      return {
        definition: { ...definition, drain: previous?.drain ?? definition.drain },
        health: health === null || checks.length === 0 ? null : { ...health, checks },
        lease,
        keptBeats: kept,
      };
    });
    for (const { type, id, initialState } of definition.checks) {
      if (type === "ttl" && initialState !== "critical" && !kept.has(id))
        await this.beat(name, id, { state: initialState, reason: "" }, call);
    }
  }

  /**
   * Deletes all keys of an instance. Returns false if it had none. The caller needs write permission
   * on the definition too, because a checker would restore a listing that was deleted on its own.
   */
  async deregister(name: InstanceName, options: CallOptions = {}): Promise<boolean> {
    checkName("the service name", name.service);
    const listing = listingKey(this.#prefix, name);
    // Only a plain listing can have a slash in its ID.
    if (name.id.includes("/")) return await this.#store.delete(listing, options);
    const both = [{ delete: listing }, { delete: { prefix: instancePrefix(name) } }] as const;
    const outcome = await this.#store.transaction({ do: both }, options);
    return outcome.results.some(({ count }) => count > 0);
  }

  /** Unlists an instance until `resume()`. Its checks keep running. */
  async drain(name: InstanceName, reason: string, options: CallOptions = {}): Promise<void> {
    await this.#setDrain(name, this.newDrain(reason), options);
  }

  async resume(name: InstanceName, options: CallOptions = {}): Promise<void> {
    await this.#setDrain(name, null, options);
  }

  /**
   * Drains a node. Checkers and agents unlist the node's instances until `resumeNode()` is called.
   */
  async drainNode(node: string, reason: string, options: CallOptions = {}): Promise<void> {
    const key = nodeDrainKey(checkName("the node name", node));
    await this.#store.put(key, JSON.stringify(this.newDrain(reason)), options);
  }

  /** Returns false if the node was not drained. */
  async resumeNode(node: string, options: CallOptions = {}): Promise<boolean> {
    return await this.#store.delete(nodeDrainKey(checkName("the node name", node)), options);
  }

  /** Updates the instance's listing to match its other keys, as a checker would. */
  async reconcile(name: InstanceName, options: CallOptions = {}): Promise<void> {
    await this.#update(name, options, ({ definition, health, lease }) =>
      definition === null ? null : { definition, health, lease },
    );
  }

  /**
   * Reports the state of a TTL check. If the state is unchanged, this only renews the heartbeat's
   * lease. Nothing is written in that case, so the stored reason is not updated.
   *
   * @param checkId - null selects the instance's only TTL check.
   */
  async beat(
    name: InstanceName,
    checkId: string | null,
    result: CheckResult,
    options: CallOptions = {},
  ): Promise<void> {
    checkInstanceName(name);
    if (!HEALTH_STATES.includes(result.state))
      throw invalid(`the state must be one of ${HEALTH_STATES.join(", ")}`);
    const value = JSON.stringify({ state: result.state, reason: shortReason(result.reason) });
    await this.#retry(name, async () => {
      const current = await this.#read(name, options);
      const check = findTtlCheck(name, definitionOf(name, current), checkId);
      const key = beatKey(name, check.id);
      const beat = current.entries.get(key);
      let lease = beat?.lease ?? null;
      if (lease !== null && !(await this.#store.renewLease(lease, options))) lease = null;
      if (lease !== null && tryDecode(beat, decodeBeat)?.state === result.state) return true;
      lease ??= await this.#store.expiringLease(check.ttlSeconds, options);
      const unchanged = revisionCondition(current, definitionKey(name));
      const write = { if: [unchanged], do: [{ put: key, value, lease }] };
      return (await this.#store.transaction(write, options)).succeeded;
    });
  }

  newDrain(reason: string): Drain {
    return { reason: shortReason(reason), sinceMs: Math.floor(this.#store.ports.clock.wallMs()) };
  }

  async #setDrain(name: InstanceName, drain: Drain | null, options: CallOptions): Promise<void> {
    checkInstanceName(name);
    await this.#update(name, options, (current) => {
      const definition = definitionOf(name, current);
      const isSame = definition.drain?.reason === drain?.reason;
      const { health, lease } = current;
      return { definition: isSame ? definition : { ...definition, drain }, health, lease };
    });
  }

  /**
   * Fails if the instance needs a checker and none is running. The instance would otherwise
   * silently stay unlisted.
   */
  async #requireChecker(definition: Definition, options: CallOptions): Promise<void> {
    if (definition.isCheckedByAgent) return;
    const checkers = await readCheckers(this.#store, options);
    if (checkers === null) return;
    const other = checkers.find(({ prefix }) => prefix !== this.#prefix);
    if (other !== undefined)
      throw invalid(`the cluster's --catalog-prefix is "${other.prefix}", not "${this.#prefix}"`);
    const needsProbes = definition.checks.some(isNetworkCheck);
    if (definition.checks.length === 0 || checkers.some((one) => one.canProbe || !needsProbes))
      return;
    const flags = needsProbes ? "--enable-catalog and --health-check-allow" : "--enable-catalog";
    throw new CatalogError("NoChecker", `no member runs these checks; start one with ${flags}`);
  }

  async #read(name: InstanceName, options: CallOptions): Promise<Current> {
    const reads = [
      { getAll: { prefix: instancePrefix(name) } },
      { get: listingKey(this.#prefix, name) },
    ] as const;
    const outcome = await this.#store.transaction({ do: reads }, options);
    const [own = [], listing = null] = outcome.results;
    const entries = new Map([...own, ...(listing ? [listing] : [])].map((one) => [one.key, one]));
    const stored = entries.get(definitionKey(name));
    return {
      entries,
      definition: tryDecode(stored, decodeDefinition),
      health: tryDecode(entries.get(healthKey(name)), decodeHealth),
      lease: stored?.lease ?? null,
    };
  }

  /**
   * Reads the state of a node. If the caller is not permitted to read the node's keys, the node is
   * assumed to be healthy, and the checker corrects the listing later.
   */
  async #readNode(node: string, options: CallOptions): Promise<NodeFacts> {
    const reads = { do: [{ get: nodeKey(node) }, { get: nodeDrainKey(node) }] } as const;
    const outcome =
      node === "" ? null : await unlessDenied(this.#store.transaction(reads, options));
    const [agent, drain] = outcome?.results ?? [];
    return {
      node: tryDecode(agent, decodeNode),
      nodeDrain: tryDecode(drain, (text) => readDrain(JSON.parse(text))),
    };
  }

  /**
   * Calls `decide` to compute the instance's desired keys, and writes the keys that differ. If
   * another writer changes the keys first, the update is retried.
   */
  async #update(
    name: InstanceName,
    options: CallOptions,
    decide: (current: Current) => Wanted | null,
  ): Promise<void> {
    await this.#retry(name, async () => {
      const current = await this.#read(name, options);
      const wanted = decide(current);
      if (wanted === null) return true;
      const node = await this.#readNode(wanted.definition.node, options);
      const { changes, values } = this.#changes(name, current, wanted, node);
      if (changes.length === 0) return true;
      const unchanged = [...values.keys()].map((key) => revisionCondition(current, key));
      // Renewing a lease requires write permission on every attached key, including keys that the
      // checker adds later. Deleting a key that does not exist changes nothing, but verifies that
      // the caller has this permission.
      for (const [key, value] of values)
        if (value === null && !current.entries.has(key)) changes.push({ delete: key });
      const write = { if: unchanged, do: changes };
      return (await this.#store.transaction(write, options)).succeeded;
    });
  }

  #changes(name: InstanceName, current: Current, wanted: Wanted, node: NodeFacts) {
    const { definition, health, lease, keptBeats } = wanted;
    const changes: Operation[] = [];
    const beats = new Map<string, CheckResult>();
    for (const [key, entry] of current.entries) {
      if (!key.startsWith(beatKey(name, ""))) continue;
      const id = key.slice(beatKey(name, "").length);
      const beat = tryDecode(entry, decodeBeat);
      if (keptBeats?.has(id) === false) changes.push({ delete: key });
      else if (beat !== null) beats.set(id, beat);
    }
    const values = new Map([
      [definitionKey(name), JSON.stringify(definition)],
      [healthKey(name), health && JSON.stringify(health)],
      [listingKey(this.#prefix, name), assess({ definition, health, beats, ...node }).listingValue],
    ]);
    for (const [key, value] of values) {
      const entry = current.entries.get(key);
      if (value === null) {
        if (entry !== undefined) changes.push({ delete: key });
      } else if (tryDecode(entry, String) !== value || entry?.lease !== lease)
        changes.push({ put: key, value, lease: lease ?? 0n });
    }
    return { changes, values };
  }

  /**
   * Calls `attempt` again whenever it returns false, which indicates a conflict with another
   * writer.
   */
  async #retry({ service, id }: InstanceName, attempt: () => Promise<boolean>): Promise<void> {
    for (let count = 0; count < MAX_UPDATE_ATTEMPTS; count++) if (await attempt()) return;
    throw new CatalogError("Conflict", `${service}/${id} is being changed by other writers`);
  }
}

function checkInstanceName({ service, id }: InstanceName): void {
  checkName("the service name", service);
  checkName("the instance ID", id);
}

function definitionOf({ service, id }: InstanceName, current: Current): Definition {
  if (current.definition !== null) return current.definition;
  const problem =
    current.entries.size === 0
      ? "is not registered"
      : "has no definition; register it with a list of checks, which may be empty";
  throw new CatalogError("NotFound", `${service}/${id} ${problem}`);
}

function findTtlCheck(name: InstanceName, definition: Definition, id: string | null): TtlCheck {
  const all = definition.checks.filter((check) => check.type === "ttl");
  const found = all.filter((check) => id === null || check.id === id);
  if (found.length === 1) return found[0]!;
  const subject = `${name.service}/${name.id}`;
  const ids = all.map((check) => check.id).join(", ");
  if (found.length > 1) throw invalid(`${subject} has several TTL checks; name one of ${ids}`);
  throw new CatalogError("NotFound", `${subject} has no TTL check${id === null ? "" : ` "${id}"`}`);
}

function revisionCondition(current: Current, key: string) {
  return { key, revision: current.entries.get(key)?.revision ?? 0 };
}
