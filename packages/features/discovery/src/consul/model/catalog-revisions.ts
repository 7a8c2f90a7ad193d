/**
 * Tracks the last revision that may have changed the result of a catalog query, and provides the
 * state of the nodes as a snapshot. The view must be followed with `inOrder`.
 */

import { crc32 } from "node:zlib";
import type { CatalogChange, CatalogView, Datacenter, Instance, NodeFacts } from "@kvorum/catalog";
import { MultiMap } from "../../member/multi-map.ts";
import { REVISION_BUCKETS } from "../limits.ts";
import { nodeNameOf } from "./presenter.ts";

/** The only service or node that a result depends on, in any spelling, if there is one. */
export interface Scope {
  readonly service?: string;
  readonly node?: string;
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

export class CatalogRevisions {
  readonly #view: CatalogView;
  readonly #onUnversionedChange: () => void;
  /** The changes to each local node and its instances. */
  readonly #byNode = new RevisionTable();
  /** The changes to nodes that a service shows only because they are named after an instance's host. */
  readonly #byService = new RevisionTable();
  readonly #nodelessByHost = new MultiMap<Instance>();
  readonly #listeners = new Set<() => void>();
  #nodes = new Map<string, NodeFacts>();
  #areNodesShared = false;
  #nodesRevision = 0;
  /** The revision of the last change outside a load. */
  #revision = 0;
  #isNotificationPending = false;

  /**
   * The view must not be loaded yet.
   * @param onUnversionedChange - called if the view changes without a new revision. That happens if
   *   a reload adds keys that the view had omitted because of its memory limits.
   */
  constructor(view: CatalogView, onUnversionedChange: () => void) {
    this.#view = view;
    this.#onUnversionedChange = onUnversionedChange;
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

  /** The local nodes that have a record, checks or a drain. Later changes do not affect the map. */
  snapshotOfNodes(): ReadonlyMap<string, NodeFacts> {
    this.#areNodesShared = true;
    return this.#nodes;
  }

  /** Calls `listener` once after each burst of changes. Returns a function that unsubscribes. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #record({ instances, nodes, revision }: CatalogChange): void {
    for (const { previous, current } of instances) {
      if (previous !== null) this.#recordInstance(previous, false, revision);
      if (current !== null) this.#recordInstance(current, true, revision);
    }
    for (const name of nodes) this.#recordNode(name, revision);
    if (revision <= this.#revision && instances.length + nodes.length > 0)
      this.#onUnversionedChange();
    if (!this.#view.isLoading) this.#revision = revision;
    if (this.#isNotificationPending) return;
    this.#isNotificationPending = true;
    queueMicrotask(() => {
      this.#isNotificationPending = false;
      for (const listener of [...this.#listeners]) listener();
    });
  }

  #recordInstance(instance: Instance, isPresent: boolean, revision: number): void {
    if (instance.datacenter !== this.#view.layout.datacenter) return;
    this.#byNode.set(nodeNameOf(instance), revision);
    if (instance.node === "") this.#nodelessByHost.update(instance.host, instance, isPresent);
  }

  #recordNode(name: string, revision: number): void {
    this.#nodesRevision = revision;
    this.#byNode.set(name, revision);
    for (const { service } of this.#nodelessByHost.get(name))
      this.#byService.set(service, revision);
    if (this.#areNodesShared) this.#nodes = new Map(this.#nodes);
    this.#areNodesShared = false;
    const facts = this.#view.nodeFacts(name);
    if (facts.node === null && facts.nodeDrain === null) this.#nodes.delete(name);
    else this.#nodes.set(name, facts);
  }
}
