/** Presents the catalog in Consul's JSON shapes, showing only what one caller may read. */

import { hash } from "node:crypto";
import { isIP } from "node:net";
import {
  type HealthState,
  type Instance,
  isAgentRecord,
  NO_NODE,
  type NodeFacts,
  nodeKey,
} from "@kvorum/catalog";
import type { VisibleCatalog } from "../../member/api/visible-catalog.ts";
import { detailsOf, isConsulInstance, serviceIdOf } from "./consul-instance.ts";

export interface ConsulCheck {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  readonly Status: HealthState;
  readonly Notes: string;
  readonly Output: string;
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ServiceTags: readonly string[];
  readonly Type: string;
  readonly ExposedPort: number;
  readonly Definition: object;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** The proxy settings that Consul sends for a service that is not a proxy. */
const NO_PROXY = { Mode: "", MeshGateway: {}, Expose: {} };

type CheckFields = Pick<ConsulCheck, "CheckID" | "Name" | "Status"> &
  Partial<Pick<ConsulCheck, "Notes" | "Output" | "Type">>;

/**
 * Returns the node name of an instance. If the instance has no node, its host is used as the node
 * name.
 */
export const nodeNameOf = ({ host, node }: Instance): string => node || host;

/**
 * Derives a UUID from the node's name, so that every member returns the same ID. Traefik uses this
 * ID to identify instances.
 */
export function nodeIdOf(datacenter: string, node: string): string {
  const hex = hash("sha256", `${datacenter}/${node}`);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20, 32)}`;
}

export class Presenter {
  readonly #catalog: VisibleCatalog;
  readonly #datacenter: string;

  constructor(catalog: VisibleCatalog, datacenter: string) {
    this.#catalog = catalog;
    this.#datacenter = datacenter;
  }

  isVisible(instance: Instance): boolean {
    return this.#catalog.instance(instance) !== null;
  }

  /** Whether the node has a record, checks or a drain that the caller may read. */
  hasNode(name: string): boolean {
    const { node, nodeDrain } = this.#facts(name, undefined);
    return node !== null || nodeDrain !== null;
  }

  /** @param instance - any visible instance of the node. It supplies what the node's keys do not. */
  node(name: string, instance: Instance | undefined) {
    const { node } = this.#facts(name, instance);
    const address = node?.address || (isIP(name) === 0 ? (instance?.host ?? "") : name);
    const tagged = node?.external?.addresses ?? { lan: address, wan: address };
    return {
      ID: node?.external?.id || nodeIdOf(this.#datacenter, name),
      Node: name,
      Address: address,
      Datacenter: this.#datacenter,
      // Java's Kiwi and Orbitz clients fail on an object without `wan`.
      TaggedAddresses: Object.keys(tagged).length === 0 ? null : tagged,
      Meta: node?.metadata ?? {},
      // Nodes are derived from instances and agents, so they have no revisions.
      CreateIndex: 1,
      ModifyIndex: 1,
    };
  }

  /** @param stored - must be visible. */
  service(stored: Instance) {
    const instance = this.#catalog.instance(stored)!;
    const { definition, keys, weight } = instance;
    const { taggedAddresses, enableTagOverride, locality } = detailsOf(instance);
    return {
      ID: serviceIdOf(instance),
      Service: instance.service,
      Tags: instance.tags,
      Address: instance.host,
      TaggedAddresses: taggedAddresses ?? undefined,
      Meta: instance.metadata,
      Port: instance.port,
      Weights: {
        Passing: definition?.weight ?? weight,
        Warning: definition?.warningWeight ?? weight,
      },
      EnableTagOverride: enableTagOverride,
      Proxy: NO_PROXY,
      Connect: {},
      Locality: locality ?? undefined,
      CreateIndex: instance.createRevision,
      ModifyIndex: keys.definition?.revision ?? instance.modRevision,
    };
  }

  /** The flat shape of `catalog/service`. */
  catalogService(instance: Instance) {
    const node = this.node(nodeNameOf(instance), instance);
    const service = this.service(instance);
    return {
      ID: node.ID,
      Node: node.Node,
      Address: node.Address,
      Datacenter: node.Datacenter,
      TaggedAddresses: node.TaggedAddresses,
      CreateIndex: service.CreateIndex,
      ModifyIndex: service.ModifyIndex,
      NodeMeta: node.Meta,
      ServiceKind: "",
      ServiceID: service.ID,
      ServiceName: service.Service,
      ServiceTags: service.Tags,
      ServiceAddress: service.Address,
      ServiceTaggedAddresses: service.TaggedAddresses,
      ServiceWeights: service.Weights,
      ServiceMeta: service.Meta,
      ServicePort: service.Port,
      ServiceEnableTagOverride: service.EnableTagOverride,
      ServiceProxy: service.Proxy,
      ServiceConnect: service.Connect,
      ServiceLocality: service.Locality,
    };
  }

  nodeChecks(name: string, instance: Instance | undefined): ConsulCheck[] {
    const { node, nodeDrain } = this.#facts(name, instance);
    const checks: CheckFields[] = (node?.checks ?? []).map((check) => ({
      CheckID: check.id,
      Name: check.name ?? check.id,
      Status: check.state,
      Notes: check.notes ?? "",
      Output: check.reason,
      Type: typeOf(check.type ?? ""),
    }));
    if (node?.external === undefined) {
      const hasFailed =
        node?.hasFailed === true ||
        (instance?.definition?.needsAgent === true &&
          this.#catalog.canRead(nodeKey(name)) &&
          !isAgentRecord(node));
      checks.unshift({
        CheckID: "serfHealth",
        Name: "Serf Health Status",
        Status: hasFailed ? "critical" : "passing",
        Output: hasFailed ? "Agent not live or unreachable" : "Agent alive and reachable",
      });
    }
    if (nodeDrain !== null) checks.push(maintenance("_node_maintenance", "Node", nodeDrain.reason));
    return checks.map((fields) => withDefaults(name, fields));
  }

  serviceChecks(instance: Instance): ConsulCheck[] {
    const definition = this.#catalog.instance(instance)?.definition;
    if (!definition) return [];
    const { checks, drain } = definition;
    const ServiceID = serviceIdOf(instance);
    const all = checks.map(
      ({ id, name, notes, type }, index): CheckFields => ({
        // The IDs of other checks, such as `http`, are unique only within their instance.
        CheckID: isConsulInstance(instance) ? id : `service:${ServiceID}:${id}`,
        Name: isConsulInstance(instance) ? name : name || id,
        Status: instance.checks[index]!.state,
        Notes: notes,
        Output: instance.checks[index]!.reason,
        Type: typeOf(type),
      }),
    );
    if (drain !== null)
      all.push(maintenance(`_service_maintenance:${ServiceID}`, "Service", drain.reason));
    const shown = () => [...all, ...this.nodeChecks(nodeNameOf(instance), instance)];
    const isOut = instance.state === "critical" || instance.drain !== null;
    if (isOut && !shown().some(({ Status }) => Status === "critical")) {
      // The instance is unlisted because of flap damping or because of a node that the caller may
      // not read. Add a critical check, so that clients still avoid the instance.
      all.push({
        CheckID: `_service_unlisted:${ServiceID}`,
        Name: "Service Unlisted",
        Status: "critical",
        Output: "The instance is flapping, or its node is unhealthy or drained",
      });
    }
    const common = {
      ServiceID,
      ServiceName: instance.service,
      ServiceTags: instance.tags,
      CreateIndex: instance.createRevision,
      ModifyIndex: instance.modRevision,
    };
    return all.map((fields) => withDefaults(nodeNameOf(instance), fields, common));
  }

  #facts(name: string, instance: Instance | undefined): NodeFacts {
    const catalog = this.#catalog;
    if (this.#datacenter === catalog.view.layout.datacenter) return catalog.nodeFacts(name);
    return catalog.nodeFacts(name, instance?.keys.importedNode ?? NO_NODE);
  }
}

/** Consul's names for the types of checks. */
const typeOf = (type: string): string =>
  type === "static" ? "" : type === "command" ? "script" : type;

/** Spring Cloud Consul recognizes maintenance mode by the check's name. */
function maintenance(CheckID: string, subject: "Node" | "Service", reason: string): CheckFields {
  const fallback = `Maintenance mode is enabled for this ${subject.toLowerCase()}, but no reason was provided. This is a default message.`;
  return {
    CheckID,
    Name: `${subject} Maintenance Mode`,
    Status: "critical",
    Notes: reason || fallback,
    Type: "maintenance",
  };
}

type ServiceFields = Pick<
  ConsulCheck,
  "ServiceID" | "ServiceName" | "ServiceTags" | "CreateIndex" | "ModifyIndex"
>;

const NO_SERVICE: ServiceFields = {
  ServiceID: "",
  ServiceName: "",
  ServiceTags: [],
  CreateIndex: 1,
  ModifyIndex: 1,
};

function withDefaults(Node: string, check: CheckFields, service = NO_SERVICE): ConsulCheck {
  return {
    Node,
    CheckID: check.CheckID,
    Name: check.Name,
    Status: check.Status,
    Notes: check.Notes ?? "",
    Output: check.Output ?? "",
    ServiceID: service.ServiceID,
    ServiceName: service.ServiceName,
    ServiceTags: service.ServiceTags,
    Type: check.Type ?? "",
    ExposedPort: 0,
    Definition: {},
    CreateIndex: service.CreateIndex,
    ModifyIndex: service.ModifyIndex,
  };
}
