/** The part of the member's view that the caller of a request may read. */

import {
  type CatalogNode,
  type CatalogView,
  type Datacenter,
  definitionKey,
  type Instance,
  importKey,
  listingOnly,
  NO_NODE,
  NODE_CHECKS,
  type NodeFacts,
  nodeDrainKey,
  nodeKey,
  withoutNodeDetails,
  worstState,
} from "@kvorum/catalog";
import type { Calls } from "@kvorum/feature-kit";
import {
  accessOf,
  type Consistency,
  isStaleRead,
  linearize,
  Problem,
  permittedIntervals,
  someContains,
} from "@kvorum/feature-kit";
import type { ViewFollower } from "@kvorum/library/catalog";
import { problems } from "./schemas.ts";

/** How long a request waits for the view to load or to catch up. */
const CATCH_UP_TIMEOUT_MS = 5000;

/**
 * Waits until the view is loaded. Unless a stale read was requested, also waits until the view has
 * every committed change.
 * @throws Problem
 */
export async function catchUp(
  follower: Pick<ViewFollower, "reaches" | "revision">,
  calls: Calls,
  consistency: Consistency,
): Promise<void> {
  const isStale = isStaleRead(calls, consistency);
  if (!isStale) await linearize(calls);
  const revision = isStale ? 1 : calls.host.replica.revision;
  if (follower.revision < revision) {
    const timeout = new AbortController();
    const timer = calls.host.timers.after(CATCH_UP_TIMEOUT_MS, () => timeout.abort());
    const isCurrent = await follower.reaches(revision, timeout.signal);
    timer.cancel();
    if (!isCurrent) throw new Problem("Unavailable", "the service catalog is still loading");
  }
  calls.revision = follower.revision;
}

const ANY_KEY = (): boolean => true;

export class VisibleCatalog {
  readonly view: CatalogView;
  readonly canRead: (key: string) => boolean;
  readonly canWrite: (key: string) => boolean;
  readonly #factsOf: (node: string) => NodeFacts;

  private constructor(
    view: CatalogView,
    canRead: (key: string) => boolean,
    canWrite = canRead,
    factsOf = (node: string) => view.nodeFacts(node),
  ) {
    this.#factsOf = factsOf;
    this.view = view;
    this.canRead = canRead;
    this.canWrite = canWrite;
  }

  /** @throws Problem */
  static async open(follower: ViewFollower, calls: Calls, consistency: Consistency) {
    const access = await accessOf(calls);
    await catchUp(follower, calls, consistency);
    if (access === null || access.isRoot) return VisibleCatalog.complete(follower.view);
    const permits = (kind: "read" | "write") => {
      const permitted = permittedIntervals(access, kind);
      return (key: string): boolean => someContains(permitted, Buffer.from(key));
    };
    return new VisibleCatalog(follower.view, permits("read"), permits("write"));
  }

  static complete(view: CatalogView): VisibleCatalog {
    return new VisibleCatalog(view, ANY_KEY);
  }

  /** The catalog of a caller without credentials. */
  static empty(view: CatalogView): VisibleCatalog {
    return new VisibleCatalog(view, () => false);
  }

  /** Whether this catalog has every stored key, whatever the view's limits and the caller's permissions. */
  get hasAllKeys(): boolean {
    return this.canRead === ANY_KEY && !this.view.isIncomplete && !this.view.isLoading;
  }

  /** Returns a copy that takes the state of the local nodes from a snapshot. */
  withNodes(nodes: ReadonlyMap<string, NodeFacts>): VisibleCatalog {
    return new VisibleCatalog(
      this.view,
      this.canRead,
      this.canWrite,
      (node) => nodes.get(node) ?? NO_NODE,
    );
  }

  /** @param name - undefined selects the local data center. @throws Problem */
  datacenter(name: string | undefined): Datacenter {
    const found = this.view.datacenter(name ?? this.view.layout.datacenter);
    if (found === null)
      throw new Problem(problems.NotFound, `the data center ${name} is not imported`);
    if (!found.isAvailable) throw new Problem("Unavailable", `the import of ${name} has expired`);
    return found;
  }

  datacenters(): Datacenter[] {
    return this.view
      .datacenters()
      .filter((one) => one.isLocal || this.canRead(importKey(one.name)));
  }

  instances({ services }: Datacenter, service: string): Instance[] {
    return services.instances(service).flatMap((instance) => this.instance(instance) ?? []);
  }

  /**
   * Returns the part of an instance that the caller may read. If the caller may read the listing
   * but not the definition, the result contains only the data in the listing.
   */
  instance(instance: Instance): Instance | null {
    const { definition, listing, foreignListing } = instance.keys;
    if (definition !== null && this.canRead(definition.key)) {
      // The owner chooses the node, so naming one must not reveal anything about it.
      const isNodeVisible = instance.node === "" || this.#canReadNode(instance.node);
      return isNodeVisible
        ? instance
        : withoutNodeDetails(
            instance,
            this.view.nodeFactsOf(instance, this.#factsOf(instance.node)),
          );
    }
    const key = (listing ?? foreignListing)?.key;
    return key !== undefined && this.canRead(key) ? listingOnly(instance) : null;
  }

  /** Whether the caller may read a node's record, its checks and its drain. */
  #canReadNode(name: string): boolean {
    if (this.canRead === ANY_KEY) return true;
    const checks = definitionKey({ service: NODE_CHECKS, id: name });
    return [nodeKey(name), nodeDrainKey(name), checks].every(this.canRead);
  }

  /** Returns the parts of a node's state that the caller may read. */
  nodeFacts(name: string, { node, nodeDrain } = this.#factsOf(name)): NodeFacts {
    if (this.canRead === ANY_KEY) return { node, nodeDrain };
    const canReadChecks = this.canRead(definitionKey({ service: NODE_CHECKS, id: name }));
    // Only registered checks have a type. The others are part of the agent's record.
    const checks = node?.checks.filter(({ type }) => canReadChecks || type === undefined) ?? [];
    return {
      node: node !== null && this.canRead(nodeKey(name)) ? { ...node, checks } : null,
      nodeDrain: nodeDrain !== null && this.canRead(nodeDrainKey(name)) ? nodeDrain : null,
    };
  }

  /** Omits the nodes that only hidden instances name, and everything derived from such instances. */
  nodes(): CatalogNode[] {
    return this.view.nodes().flatMap((node) => {
      if (!this.canRead(nodeKey(node.name))) return [];
      const { node: record, nodeDrain: drain } = this.nodeFacts(node.name);
      const instances = node.instances.flatMap((instance) => this.instance(instance) ?? []);
      if (record === null && drain === null && instances.length === 0) return [];
      const { address = instances[0]?.host ?? "", checks = [] } = record ?? {};
      const state = record?.hasFailed ? "critical" : worstState(checks);
      return [{ ...node, address, checks, state, drain, instances }];
    });
  }
}
