/**
 * Tracks the last revision that may have changed the result of a catalog query, and provides the
 * state of the nodes as a snapshot. The view must be followed with `inOrder`.
 */

import { crc32 } from "node:zlib";
import type { CatalogChange, CatalogView, Datacenter, Instance, NodeFacts } from "@kvorum/catalog";
import { MultiMap } from "../../member/multi-map.ts";
import { REVISION_BUCKETS } from "../limits.ts";
import type { IndexFloor } from "./index-floor.ts";
import { nodeNameOf } from "./presenter.ts";

/** The only service or node that a result depends on, in any spelling, if there is one. */
export interface Scope {
  readonly service?: string | undefined;
  readonly node?: string | undefined;
}

/** A revision for each name, in constant memory. Names with the same hash share the newest one. */
class RevisionTable {
  readonly #revisions = new Float64Array(REVISION_BUCKETS);

  get(name: string): number {
    return this.#revisions[bucketOf(name)]!;
  }

  set(name: string, revision: number): void {
    this.#revisions[bucketOf(name)] = revision;
  }
}

const bucketOf = (name: string): number => crc32(name.toLowerCase()) % REVISION_BUCKETS;

/** Listeners subscribe to a topic, so that a change does not have to check every waiting query. */
const serviceTopic = (name: string): string => `service ${bucketOf(name)}`;
const nodeTopic = (name: string): string => `node ${bucketOf(name)}`;
const ANY_CHANGE = "any";
/** Every listener also has this topic. */
const ALL_RESULTS = "all";

export class CatalogRevisions {
  readonly #view: CatalogView;
  readonly #floor: Pick<IndexFloor, "authState" | "raise">;
  /** The changes to each local node and its instances. */
  readonly #byNode = new RevisionTable();
  /** The changes to nodes that a service shows only because they are named after an instance's host. */
  readonly #byService = new RevisionTable();
  readonly #nodelessByHost = new MultiMap<Instance>();
  readonly #listeners = new MultiMap<() => void>();
  /** The topics whose listeners are due, or null if no notification is pending. */
  #dueTopics: Set<string> | null = null;
  /** The part of every result's version that no topic covers, at the last notification. */
  #notifiedState = "";
  /** The nodes, and the number of snapshots that are using that map. */
  #nodes = { facts: new Map<string, NodeFacts>(), readersCount: 0 };
  #nodesRevision = 0;
  /** The revision of the last change outside a load. */
  #revision = 0;

  /**
   * The view must not be loaded yet.
   * @param floor - raised if the view changes without a new revision. That happens if
   *   a reload adds keys that the view had omitted because of its memory limits.
   */
  constructor(view: CatalogView, floor: Pick<IndexFloor, "authState" | "raise">) {
    this.#view = view;
    this.#floor = floor;
    view.subscribe((change) => this.#record(change));
  }

  /** Returns a revision since which the results in `scope` have not changed. */
  revisionOf({ isLocal, services }: Datacenter, { service, node }: Scope): number {
    const floor = Math.max(this.#view.loadedRevision, this.#view.indexFloor);
    if (service !== undefined)
      return Math.max(
        floor,
        services.revisionInAnyCase(service),
        isLocal ? this.#byService.get(service) : 0,
      );
    if (!isLocal) return Math.max(floor, services.revision);
    if (node !== undefined) return Math.max(floor, this.#byNode.get(node));
    return Math.max(floor, services.revision, this.#nodesRevision);
  }

  /**
   * Runs `use` with the local nodes that have a record, checks or a drain. Changes do not affect the
   * map until the returned promise settles.
   */
  async withNodes<Result>(
    use: (nodes: ReadonlyMap<string, NodeFacts>) => Promise<Result>,
  ): Promise<Result> {
    const nodes = this.#nodes;
    nodes.readersCount++;
    try {
      return await use(nodes.facts);
    } finally {
      nodes.readersCount--;
    }
  }

  /**
   * Calls `listener` once after each burst of changes that may affect the results in `scope`. Returns
   * a function that unsubscribes.
   */
  subscribe(datacenter: string, { service, node }: Scope, listener: () => void): () => void {
    let topic = ANY_CHANGE;
    if (service !== undefined) topic = serviceTopic(service);
    else if (node !== undefined && datacenter === this.#view.layout.datacenter)
      topic = nodeTopic(node);
    const update = (isPresent: boolean): void => {
      for (const one of [topic, ALL_RESULTS]) this.#listeners.update(one, listener, isPresent);
    };
    update(true);
    return () => update(false);
  }

  #record({ instances, nodes, revision, importsChanged }: CatalogChange): void {
    const view = this.#view;
    for (const { previous, current } of instances) {
      if (previous !== null) this.#recordInstance(previous, false, revision);
      if (current !== null) this.#recordInstance(current, true, revision);
    }
    for (const name of nodes) this.#recordNode(name, revision);
    if (revision <= this.#revision && instances.length + nodes.length > 0) this.#floor.raise();
    if (!view.isLoading) this.#revision = revision;
    const state = `${view.loadedRevision},${view.indexFloor},${this.#floor.authState}`;
    this.#notify(importsChanged || state !== this.#notifiedState ? ALL_RESULTS : ANY_CHANGE);
    this.#notifiedState = state;
  }

  #notify(topic: string): void {
    if (this.#listeners.size === 0) return;
    if (this.#dueTopics === null) {
      const topics = (this.#dueTopics = new Set<string>());
      queueMicrotask(() => {
        this.#dueTopics = null;
        const due = topics.has(ALL_RESULTS) ? [ALL_RESULTS] : [...topics];
        for (const listener of due.flatMap((one) => [...this.#listeners.get(one)])) listener();
      });
    }
    this.#dueTopics.add(topic);
  }

  #recordInstance(instance: Instance, isPresent: boolean, revision: number): void {
    this.#notify(serviceTopic(instance.service));
    if (instance.datacenter !== this.#view.layout.datacenter) return;
    this.#byNode.set(nodeNameOf(instance), revision);
    this.#notify(nodeTopic(nodeNameOf(instance)));
    if (instance.node === "") this.#nodelessByHost.update(instance.host, instance, isPresent);
  }

  #recordNode(name: string, revision: number): void {
    this.#nodesRevision = revision;
    this.#byNode.set(name, revision);
    this.#notify(nodeTopic(name));
    for (const { service } of this.#nodelessByHost.get(name)) {
      this.#byService.set(service, revision);
      this.#notify(serviceTopic(service));
    }
    if (this.#nodes.readersCount > 0)
      this.#nodes = { facts: new Map(this.#nodes.facts), readersCount: 0 };
    const facts = this.#view.nodeFacts(name);
    if (facts.node === null && facts.nodeDrain === null) this.#nodes.facts.delete(name);
    else this.#nodes.facts.set(name, facts);
  }
}
