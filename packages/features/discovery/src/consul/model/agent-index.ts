/** Indexes the instances and node checks that the agent routes manage, by node and by Consul's IDs. */

import { type CatalogView, type Instance, NODE_CHECKS } from "@kvorum/catalog";
import { MultiMap } from "../../member/multi-map.ts";
import { detailsOf, isConsulInstance, serviceIdOf } from "./consul-instance.ts";

export class AgentIndex {
  /** Whether IDs are global (`--consul-id-scope=cluster`). */
  readonly isClusterScope: boolean;
  readonly #byScope = new MultiMap<Instance>();
  readonly #byServiceId = new MultiMap<Instance>();
  readonly #byCheckId = new MultiMap<Instance>();

  /** The view must not be loaded yet, because the index is built from its notifications. */
  constructor(view: CatalogView, isClusterScope: boolean) {
    this.isClusterScope = isClusterScope;
    view.subscribe(({ instances }) => {
      for (const { previous, current } of instances) {
        if ((current ?? previous)!.datacenter !== view.layout.datacenter) continue;
        if (previous !== null) this.#update(previous, false);
        if (current !== null) this.#update(current, true);
      }
    });
  }

  /** The instances that the agent routes show to a client on `node`. */
  instances(node: string): Instance[] {
    return [...this.#byScope.get(this.#scope(node))];
  }

  /**
   * Returns the instances with this service ID. There is more than one instance only while the ID
   * is being moved to another service.
   */
  withServiceId(node: string, id: string): Instance[] {
    return [...this.#byServiceId.get(`${this.#scope(node)}/${id}`)];
  }

  /** The result may include the instance that holds a node's checks. */
  withCheckId(node: string, id: string): Instance[] {
    return [...this.#byCheckId.get(`${this.#scope(node)}/${id}`)];
  }

  #scope(node: string): string {
    return this.isClusterScope ? "" : node;
  }

  #update(instance: Instance, isPresent: boolean): void {
    if (!isConsulInstance(instance) || detailsOf(instance).isExternal) return;
    const isNode = instance.service === NODE_CHECKS;
    const scope = this.#scope(isNode ? instance.id : instance.node);
    for (const { id, type } of instance.definition!.checks)
      if (type !== "static") this.#byCheckId.update(`${scope}/${id}`, instance, isPresent);
    if (isNode) return;
    this.#byScope.update(scope, instance, isPresent);
    this.#byServiceId.update(`${scope}/${serviceIdOf(instance)}`, instance, isPresent);
  }
}
