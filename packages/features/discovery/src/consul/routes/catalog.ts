/** `/v1/catalog/` and `/v1/health/`. */

import { createHash } from "node:crypto";
import { HEALTH_STATES, type Instance } from "@kvorum/catalog";
import { httpError } from "../errors.ts";
import { compileFilter, type Filter } from "../filter/filter.ts";
import {
  catalogServiceShape,
  checkShape,
  healthShape,
  nodeShape,
  type Shape,
  serviceShape,
} from "../filter/selectors.ts";
import { type ConsulRequest, jsonReply, type Route } from "../http/route.ts";
import { listJson } from "../model/json.ts";
import { lookUpNode } from "../model/name-lookup.ts";
import { nodeNameOf, type Presenter } from "../model/presenter.ts";
import type { Rendered } from "../model/result-cache.ts";
import type { CatalogQuery, CatalogReader, CatalogSnapshot } from "./catalog-reader.ts";

/** The filter defined by the `tag` and `node-meta` parameters. */
class Selection {
  readonly #presenter: Presenter;
  readonly #tags: readonly string[];
  readonly #nodeMeta: readonly string[];

  constructor({ query }: ConsulRequest, presenter: Presenter) {
    this.#presenter = presenter;
    this.#tags = query
      .getAll("tag")
      .filter((tag) => tag !== "")
      .map((tag) => tag.toLowerCase());
    this.#nodeMeta = query.getAll("node-meta");
  }

  hasNode(name: string, instance?: Instance): boolean {
    return this.#nodeMeta.every((pair) => {
      const [key = "", ...value] = pair.split(":");
      return this.#presenter.node(name, instance).Meta[key] === value.join(":");
    });
  }

  hasInstance(instance: Instance): boolean {
    const hasTag = (tag: string) => instance.tags.some((one) => one.toLowerCase() === tag);
    return (
      this.#tags.every(hasTag) &&
      this.hasNode(nodeNameOf(instance), instance) &&
      this.#presenter.isVisible(instance)
    );
  }
}

interface Context extends CatalogSnapshot {
  readonly request: ConsulRequest;
  /** The last part of the path. */
  readonly name: string;
  readonly selection: Selection;
  readonly filter: Filter;
}

interface CatalogRoute {
  readonly path: string;
  readonly parameters: readonly string[];
  /** The elements that `filter` applies to. */
  readonly shape: Shape;
  /** What the last part of the path names. */
  readonly subject?: "service name" | "node name" | "check state";
  render(context: Context): Generator<void, string | Rendered>;
}

const catalogRouteTable: readonly CatalogRoute[] = [
  {
    path: "catalog/services",
    parameters: ["node-meta"],
    shape: catalogServiceShape,
    *render({ filter, instances, presenter, request, selection }) {
      const isFiltered = Boolean(request.query.get("filter"));
      const tags = new Map<string, Set<string>>();
      // APISIX reads the instances again only if this index changes. In Consul, it changes with each
      // registration, even if the names and tags stay the same.
      const hash = createHash("sha256");
      for (const instance of instances) {
        if (presenter.isVisible(instance)) {
          const { CreateIndex, ModifyIndex, ...service } = presenter.service(instance);
          hash.update(JSON.stringify([nodeNameOf(instance), service]));
        }
        if (
          selection.hasInstance(instance) &&
          (!isFiltered || filter(presenter.catalogService(instance)))
        ) {
          const set = tags.get(instance.service) ?? new Set();
          for (const tag of instance.tags) set.add(tag);
          tags.set(instance.service, set);
        }
        yield;
      }
      const names = Array.from(tags, ([name, set]) => [name, [...set].sort()]);
      return { body: JSON.stringify(Object.fromEntries(names)), digest: hash.digest("hex") };
    },
  },
  {
    path: "catalog/service/",
    parameters: ["tag", "node-meta"],
    shape: catalogServiceShape,
    subject: "service name",
    render: ({ filter, instances, presenter, selection }) =>
      listJson(instances, (instance) =>
        selection.hasInstance(instance) ? [presenter.catalogService(instance)].filter(filter) : [],
      ),
  },
  {
    path: "catalog/nodes",
    parameters: ["node-meta"],
    shape: nodeShape,
    *render(context) {
      const { filter, presenter } = context;
      const nodes = yield* instancesByNode(context);
      return yield* listJson(nodes, ([name, instances]) =>
        [presenter.node(name, instances[0])].filter(filter),
      );
    },
  },
  {
    path: "catalog/node/",
    parameters: [],
    shape: serviceShape,
    subject: "node name",
    *render(context) {
      const found = yield* nodeWithServices(context);
      if (found === null) return "null";
      const Services = Object.fromEntries(found.Services.map((service) => [service.ID, service]));
      return JSON.stringify({ ...found, Services });
    },
  },
  {
    path: "catalog/node-services/",
    parameters: [],
    shape: serviceShape,
    subject: "node name",
    *render(context) {
      return JSON.stringify((yield* nodeWithServices(context)) ?? { Node: null, Services: null });
    },
  },
  {
    path: "health/service/",
    parameters: ["tag", "node-meta", "passing"],
    shape: healthShape,
    subject: "service name",
    render({ filter, instances, presenter, request, selection }) {
      const isPassingOnly = request.query.boolean("passing");
      return listJson(instances, (instance) => {
        if (!selection.hasInstance(instance)) return [];
        const node = nodeNameOf(instance);
        const Checks = [
          ...presenter.nodeChecks(node, instance),
          ...presenter.serviceChecks(instance),
        ];
        const isPassing =
          instance.state === "passing" && Checks.every(({ Status }) => Status === "passing");
        if (isPassingOnly && !isPassing) return [];
        return [
          { Node: presenter.node(node, instance), Service: presenter.service(instance), Checks },
        ].filter(filter);
      });
    },
  },
  {
    path: "health/checks/",
    parameters: ["node-meta"],
    shape: checkShape,
    subject: "service name",
    render: ({ filter, instances, presenter, selection }) =>
      listJson(instances, (instance) =>
        selection.hasInstance(instance) ? presenter.serviceChecks(instance).filter(filter) : [],
      ),
  },
  {
    path: "health/node/",
    parameters: [],
    shape: checkShape,
    subject: "node name",
    *render(context) {
      return yield* checksJson(context, yield* namedNodes(context), "any");
    },
  },
  {
    path: "health/state/",
    parameters: ["node-meta"],
    shape: checkShape,
    subject: "check state",
    *render(context) {
      const { name } = context;
      if (name !== "any" && !HEALTH_STATES.some((state) => state === name)) {
        throw httpError(400, "Invalid check state: expected any, passing, warning or critical");
      }
      return yield* checksJson(context, yield* instancesByNode(context), name);
    },
  },
];

/** The nodes that the path names, with their instances. */
function* namedNodes(context: Context) {
  return lookUpNode(
    context.request,
    context.name,
    yield* instancesByNode(context),
    ([node]) => node,
  );
}

function* nodeWithServices(context: Context) {
  const { filter, presenter } = context;
  const [found] = yield* namedNodes(context);
  if (found === undefined) return null;
  const [name, instances] = found;
  const Services = [];
  for (const instance of instances) {
    Services.push(...[presenter.service(instance)].filter(filter));
    yield;
  }
  return { Node: presenter.node(name, instances[0]), Services };
}

/** Renders the checks of the nodes and of their instances that are in `state`. */
function checksJson({ filter, presenter }: Context, nodes: [string, Instance[]][], state: string) {
  const parts = nodes.flatMap(([node, instances]) => [
    // Only an instance that needs an agent shows that the node's agent has stopped.
    () =>
      presenter.nodeChecks(
        node,
        instances.find((one) => one.definition?.needsAgent) ?? instances[0],
      ),
    ...instances.map((instance) => () => presenter.serviceChecks(instance)),
  ]);
  return listJson(parts, (checks) =>
    checks().filter((check) => (state === "any" || check.Status === state) && filter(check)),
  );
}

export function catalogRoutes(reader: CatalogReader): Route[] {
  const datacenters: Route = {
    method: "GET",
    path: "catalog/datacenters",
    readsImports: true,
    async handle(request) {
      const catalog = await reader.open(request, true);
      return jsonReply(catalog.datacenters().map(({ name }) => name));
    },
  };
  const toRoute = (route: CatalogRoute): Route => ({
    method: "GET",
    path: route.path,
    parameters: [...route.parameters, "filter"],
    readsImports: true,
    handle(request) {
      const name = request.target.toString();
      if (route.subject !== undefined && name === "")
        throw httpError(400, `Missing ${route.subject}`);
      const filterText = request.query.get("filter") ?? "";
      const filter = compileFilter(filterText, route.shape);
      const query: CatalogQuery = {
        service: route.subject === "service name" ? name : undefined,
        node: route.subject === "node name" ? name : undefined,
        key: [
          route.path,
          name,
          filterText,
          route.parameters.map((parameter) => request.query.getAll(parameter)),
        ],
        *render(snapshot) {
          const rendered = yield* route.render({
            request,
            name,
            filter,
            selection: new Selection(request, snapshot.presenter),
            ...snapshot,
          });
          return typeof rendered === "string" ? { body: rendered } : rendered;
        },
      };
      return reader.read(request, query);
    },
  });
  return [datacenters, ...catalogRouteTable.map(toRoute)];
}

/** The selected nodes with their visible instances, sorted by name. */
function* instancesByNode({
  instances,
  nodeNames,
  presenter,
  selection,
}: Context): Generator<void, [string, Instance[]][]> {
  const selected = [...nodeNames()].filter(
    (name) => presenter.hasNode(name) && selection.hasNode(name),
  );
  const nodes = new Map<string, Instance[]>(selected.map((name) => [name, []]));
  for (const instance of instances) {
    if (selection.hasInstance(instance)) {
      const name = nodeNameOf(instance);
      if (!nodes.has(name)) nodes.set(name, []);
      nodes.get(name)!.push(instance);
    }
    yield;
  }
  return [...nodes].sort(([a], [b]) => (a < b ? -1 : 1));
}
