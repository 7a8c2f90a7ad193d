/** Indexes the catalog the way DNS looks it up: by name in lower case, and by address. */

import type { CatalogChange, CatalogView, Instance } from "@kvorum/catalog";
import { MultiMap } from "../../member/multi-map.ts";
import {
  addressHex,
  addressRecord,
  addressType,
  isDottedName,
  isLabel,
  parentNames,
} from "../wire/records.ts";

export interface NodeEntry {
  readonly address: string;
  readonly metadata: Readonly<Record<string, string>>;
}

export class CatalogIndex {
  readonly view: CatalogView;
  readonly #byService = new MultiMap<Instance>();
  readonly #byNode = new MultiMap<Instance>();
  readonly #byAddress = new MultiMap<Instance>();
  /** The agents and instances whose dotted node names are below a name. */
  readonly #byNodeParent = new MultiMap<Instance | string>();
  readonly #agentsByName = new MultiMap<string>();
  readonly #agentsByAddress = new MultiMap<string>();
  /** The address under which each agent is indexed. */
  readonly #agentAddresses = new Map<string, string>();
  readonly #listeners: ((datacenter: string, service: string) => void)[] = [];

  /** The view must not be loaded yet, because the index is built from its notifications. */
  constructor(view: CatalogView) {
    this.view = view;
    view.subscribe((change) => this.#apply(change));
  }

  /** Calls `listener` whenever the result of `listed` may have changed. */
  onServiceChange(listener: (datacenter: string, service: string) => void): void {
    this.#listeners.push(listener);
  }

  /** Returns the listed instances of every service whose lowercased name equals `service`. */
  listed(datacenter: string, service: string): ReadonlySet<Instance> {
    return this.#byService.get(`${datacenter}/${service}`);
  }

  /**
   * A node without an agent has the address of its oldest listed instance, so that a later
   * registration cannot redirect the name.
   */
  node(datacenter: string, name: string): NodeEntry | null {
    const [agent] = datacenter === this.view.layout.datacenter ? this.#agentsByName.get(name) : [];
    if (agent !== undefined) return this.view.nodeFacts(agent).node;
    const instance = oldest(this.#byNode.get(`${datacenter}/${name}`));
    if (instance === undefined) return null;
    return instance.keys.importedNode?.node ?? { address: instance.host, metadata: {} };
  }

  hasNodeBelow(datacenter: string, name: string): boolean {
    return this.#byNodeParent.get(`${datacenter}/${name}`).size > 0;
  }

  /**
   * Returns the name that resolves to `address`, relative to the domain. Returns null if the
   * address is unknown.
   */
  nameOfAddress(address: string): string | null {
    const key = addressKey(address);
    const local = this.view.layout.datacenter;
    const [agent] = this.#agentsByAddress.get(key);
    if (agent !== undefined) return `${agent.toLowerCase()}.node.${local}`;
    const instance = oldest(this.#byAddress.get(key));
    if (instance === undefined) return null;
    const { datacenter } = instance;
    const node = instance.node.toLowerCase();
    const nodeAddress = this.node(datacenter, node)?.address;
    return nodeAddress !== undefined && addressKey(nodeAddress) === key
      ? `${node}.node.${datacenter}`
      : `${addressHex(addressRecord(address, 0))}.addr.${datacenter}`;
  }

  #apply({ instances, nodes }: CatalogChange): void {
    for (const { previous, current } of instances) {
      if (previous?.isListed) this.#updateInstance(previous, false);
      if (current?.isListed) this.#updateInstance(current, true);
    }
    for (const name of nodes.filter(isNodeName)) {
      const previous = this.#agentAddresses.get(name);
      if (previous !== undefined) this.#updateAgent(name, previous, false);
      const current = this.view.nodeFacts(name).node;
      if (current !== null && !current.hasFailed) this.#updateAgent(name, current.address, true);
    }
  }

  #updateInstance(instance: Instance, isPresent: boolean): void {
    const { datacenter, host, node } = instance;
    this.#byAddress.update(addressKey(host), instance, isPresent);
    if (isNodeName(node)) {
      this.#byNode.update(`${datacenter}/${node.toLowerCase()}`, instance, isPresent);
      this.#updateParents(datacenter, node, instance, isPresent);
    }
    if (!isLabel(instance.service)) return;
    const service = instance.service.toLowerCase();
    this.#byService.update(`${datacenter}/${service}`, instance, isPresent);
    for (const listener of this.#listeners) listener(datacenter, service);
  }

  #updateAgent(name: string, address: string, isPresent: boolean): void {
    this.#agentsByName.update(name.toLowerCase(), name, isPresent);
    this.#updateParents(this.view.layout.datacenter, name, name, isPresent);
    this.#agentsByAddress.update(addressKey(address), name, isPresent);
    if (isPresent) this.#agentAddresses.set(name, address);
    else this.#agentAddresses.delete(name);
  }

  #updateParents(datacenter: string, node: string, owner: Instance | string, isPresent: boolean) {
    for (const parent of parentNames(node.toLowerCase()))
      this.#byNodeParent.update(`${datacenter}/${parent}`, owner, isPresent);
  }
}

/** The limit leaves space for `.node.<dc>.<domain>`. An IP address has an `addr` name instead. */
const isNodeName = (name: string): boolean =>
  name.length <= 63 && isDottedName(name) && addressType(name) === null;

function oldest(instances: Iterable<Instance>): Instance | undefined {
  let first: Instance | undefined;
  for (const instance of instances)
    if (first === undefined || instance.createRevision < first.createRevision) first = instance;
  return first;
}

/** An IPv6 address has many spellings, which must all yield the same key. */
function addressKey(host: string): string {
  const isIpv6 = host.includes(":") && addressType(host) === "AAAA";
  return isIpv6 ? `[${addressHex(addressRecord(host, 0))}]` : host;
}
