/** GET /services, /nodes and /prometheus/targets. They are served from the member's view. */

import {
  catalogWarnings,
  formatAddress,
  type Instance,
  instanceReport,
  nodeReport,
  serviceReport,
} from "@kvorum/catalog";
import {
  type ApiRequest,
  jsonReply,
  jsonResponse,
  parameter,
  type Route,
  route,
  schema,
} from "@kvorum/feature-kit";
import type { ViewFollower } from "@kvorum/library/catalog";
import { text, textOf } from "./parameters.ts";
import { textMap } from "./schemas.ts";
import { VisibleCatalog } from "./visible-catalog.ts";

const MAX_WARNINGS = 10;

const common = {
  datacenter: text("An imported data center. The default is the local one."),
  ...schema.consistencyParameters,
};
const tag = text("Only the instances with this tag.");

/** Serializes a JSON array incrementally, because it may have many thousands of items. */
function jsonArray<Item>(
  { calls, output }: Pick<ApiRequest, "calls" | "output">,
  items: Iterable<Item>,
  toJson: (item: Item) => object | null,
): Promise<string> {
  function* serialize(): Generator<void, string, void> {
    const parts: string[] = [];
    for (const item of items) {
      const json = toJson(item);
      if (json !== null) parts.push(JSON.stringify(json));
      yield;
    }
    return `[${parts.join(",")}]`;
  }
  return output.budget.withPageSlot(() => calls.host.runSliced(serialize()));
}

/** Appends a field whose value is already serialized. */
function withField(fields: object, name: string, json: string): string {
  return `${JSON.stringify(fields).slice(0, -1)},"${name}":${json}}`;
}

function contains(instance: Instance, needle: string): boolean {
  const { id, address, node, reasons } = instance;
  return [id, address, node, ...reasons].some((one) => one.toLowerCase().includes(needle));
}

export function readRoutes(follower: ViewFollower): Route[] {
  const listServices = route({
    id: "listServices",
    method: "GET",
    path: "/services",
    summary: "List the services, with the number of instances in each state",
    query: {
      ...common,
      search: text(
        "Only the services with an instance whose ID, address, node or reasons contain this text, ignoring case.",
      ),
    },
    responses: {
      200: jsonResponse(
        "The services that the caller may read, and problems of the catalog as a whole",
        schema.object({
          datacenter: schema.string,
          datacenters: schema.array(
            schema.object({
              name: schema.string,
              local: schema.boolean,
              available: schema.boolean,
            }),
          ),
          warnings: schema.array(schema.string),
          services: schema.array(schema.ref("Service")),
        }),
      ),
    },
    audit: () => ({ verb: "read" }),
    async handle(request) {
      const catalog = await VisibleCatalog.open(follower, request.calls, request.query);
      const datacenter = catalog.datacenter(request.query.datacenter);
      const needle = (request.query.search ?? "").toLowerCase();
      const services = await jsonArray(request, datacenter.services.names(), (name) => {
        const instances = catalog.instances(datacenter, name);
        const isFound = instances.some((one) => needle === "" || contains(one, needle));
        return isFound ? serviceReport(name, instances) : null;
      });
      const datacenters = catalog.datacenters().map(({ name, isLocal, isAvailable }) => ({
        name,
        local: isLocal,
        available: isAvailable,
      }));
      const warnings = catalogWarnings(catalog.view);
      for (const [key, reason] of catalog.view.unreadable)
        if (warnings.length < MAX_WARNINGS && catalog.canRead(key))
          warnings.push(`the key ${key} is ignored: ${reason}`);
      const fields = { datacenter: datacenter.name, datacenters, warnings };
      return jsonReply(200, withField(fields, "services", services));
    },
  });

  const getService = route({
    id: "getService",
    method: "GET",
    path: "/services/{service}",
    summary: "List the instances of a service, with the reasons why they are unhealthy",
    query: {
      ...common,
      tag,
      listed: parameter.boolean("Only listed, or only unlisted, instances."),
    },
    responses: {
      200: jsonResponse(
        "The instances that the caller may read. An unknown service has none",
        schema.object({
          service: schema.string,
          datacenter: schema.string,
          instances: schema.array(schema.ref("ServiceInstance")),
        }),
      ),
    },
    audit: () => ({ verb: "read" }),
    async handle(request) {
      const { query } = request;
      const service = textOf(request.target);
      const catalog = await VisibleCatalog.open(follower, request.calls, query);
      const datacenter = catalog.datacenter(query.datacenter);
      const instances = await jsonArray(request, catalog.instances(datacenter, service), (one) =>
        hasTag(one, query.tag) && query.listed !== !one.isListed
          ? instanceReport(catalog.view, one)
          : null,
      );
      return jsonReply(
        200,
        withField({ service, datacenter: datacenter.name }, "instances", instances),
      );
    },
  });

  const listNodes = route({
    id: "listNodes",
    method: "GET",
    path: "/nodes",
    summary: "List the hosts that run an agent, are drained, or are named by an instance",
    query: schema.consistencyParameters,
    responses: {
      200: jsonResponse(
        "The nodes that the caller may read",
        schema.object({ nodes: schema.array(schema.ref("Node")) }),
      ),
    },
    audit: () => ({ verb: "read" }),
    async handle(request) {
      const catalog = await VisibleCatalog.open(follower, request.calls, request.query);
      return jsonReply(200, `{"nodes":${await jsonArray(request, catalog.nodes(), nodeReport)}}`);
    },
  });

  const listTargets = route({
    id: "listPrometheusTargets",
    method: "GET",
    path: "/prometheus/targets",
    summary: "List instances in the format of Prometheus's HTTP service discovery",
    query: { ...common, service: text("Only the instances of this service."), tag },
    responses: {
      200: jsonResponse(
        "One target group per instance, including critical and drained ones",
        schema.array(schema.object({ targets: schema.array(schema.string), labels: textMap })),
      ),
    },
    audit: () => ({ verb: "read" }),
    async handle(request) {
      const { query } = request;
      const catalog = await VisibleCatalog.open(follower, request.calls, query);
      const datacenter = catalog.datacenter(query.datacenter);
      const names = query.service === undefined ? datacenter.services.names() : [query.service];
      function* instances(): Generator<Instance, void, void> {
        for (const name of names) yield* catalog.instances(datacenter, name);
      }
      const toGroup = (one: Instance) => (hasTag(one, query.tag) ? targetGroup(one) : null);
      return jsonReply(200, await jsonArray(request, instances(), toGroup));
    },
  });

  return [listServices, getService, listNodes, listTargets];
}

function hasTag({ tags }: Instance, wanted: string | undefined): boolean {
  return wanted === undefined || tags.includes(wanted);
}

/** One invalid label makes Prometheus reject the whole list, so names are sanitized. */
function targetGroup(instance: Instance): object {
  const { service, id, node, datacenter, state, tags, metadata, host, port } = instance;
  const labels = [
    ...Object.entries({
      service,
      id,
      node,
      dc: datacenter,
      health: state,
      drained: String(instance.drain !== null),
      tags: `,${tags.map((one) => `${one},`).join("")}`,
    }),
    ...Object.entries(metadata).map(([key, value]) => [`metadata_${key}`, value] as const),
  ];
  // Prometheus needs brackets around an IPv6 address even without a port.
  const target = port === 0 && host.includes(":") ? `[${host}]` : formatAddress(instance);
  return {
    targets: [target],
    labels: Object.fromEntries(
      labels.map(([name, value]) => [`__meta_kvorum_${name.replace(/\W/g, "_")}`, value]),
    ),
  };
}
