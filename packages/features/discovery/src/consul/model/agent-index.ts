/**
 * Indexes the instances that were registered through the Consul API. Consul's service IDs are
 * unique only within a node. The client's address is used as the node name, and the ID in the
 * catalog is `<ID>@<node>`.
 */

import type { CatalogView, Instance } from "@kvorum/catalog";
import { MultiMap } from "../../member/multi-map.ts";

/** The `extra` of a definition that was registered through this API. */
export const CONSUL_EXTRA = { consul: true } as const;

export const isConsulInstance = ({ definition }: Instance): boolean =>
  definition?.extra["consul"] === true;

/**
 * Returns the service ID that the client chose. This also works for an imported instance, which has
 * no definition but keeps its node name.
 */
export function serviceIdOf({ id, node }: Instance): string {
  return node !== "" && id.endsWith(`@${node}`) ? id.slice(0, -node.length - 1) : id;
}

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
        if (previous !== null) this.#update(previous, false);
        if (current !== null) this.#update(current, true);
      }
    });
  }

  /** The instances that the agent routes show to a client. */
  instances(clientHost: string): Instance[] {
    return [...this.#byScope.get(this.#scope(clientHost))];
  }

  /**
   * Returns the instances with this service ID. There is more than one instance only while the ID
   * is being moved to another service.
   */
  withServiceId(clientHost: string, id: string): Instance[] {
    return [...this.#byServiceId.get(`${this.#scope(clientHost)}/${id}`)];
  }

  withCheckId(clientHost: string, id: string): Instance[] {
    return [...this.#byCheckId.get(`${this.#scope(clientHost)}/${id}`)];
  }

  #scope(node: string): string {
    return this.isClusterScope ? "" : node;
  }

  #update(instance: Instance, isPresent: boolean): void {
    if (!isConsulInstance(instance)) return;
    const scope = this.#scope(instance.node);
    this.#byScope.update(scope, instance, isPresent);
    this.#byServiceId.update(`${scope}/${serviceIdOf(instance)}`, instance, isPresent);
    for (const { id } of instance.checks)
      this.#byCheckId.update(`${scope}/${id}`, instance, isPresent);
  }
}
