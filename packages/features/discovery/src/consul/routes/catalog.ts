/** `/v1/catalog/` and `/v1/health/`. */

import { HEALTH_STATES, type Instance, type Services } from "@kvorum/catalog";
import { httpError } from "../errors.ts";
import { type ConsulRequest, jsonReply, type Route } from "../http/route.ts";
import { nodeNameOf, type Presenter } from "../model/presenter.ts";
import type { CatalogQuery, CatalogReader } from "./catalog-reader.ts";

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

  hasNode(name: string): boolean {
    return this.#nodeMeta.every((pair) => {
      const [key = "", ...value] = pair.split(":");
      return this.#presenter.node(name, undefined).Meta[key] === value.join(":");
    });
  }

  hasInstance(instance: Instance): boolean {
    const hasTag = (tag: string) => instance.tags.some((one) => one.toLowerCase() === tag);
    return (
      this.#tags.every(hasTag) &&
      this.hasNode(nodeNameOf(instance)) &&
      this.#presenter.isVisible(instance)
    );
  }
}

interface Context {
  readonly request: ConsulRequest;
  /** The last part of the path. */
  readonly name: string;
  readonly presenter: Presenter;
  readonly selection: Selection;
  readonly services: Services;
  /** The local nodes that have an agent. */
  readonly agents: () => string[];
}

interface CatalogRoute {
  readonly path: string;
  readonly parameters: readonly string[];
  /** What the last part of the path names. */
  readonly subject?: "service name" | "node name" | "check state";
  render(context: Context): Generator<void, string>;
}

const catalogRouteTable: readonly CatalogRoute[] = [
  {
    path: "catalog/services",
    parameters: ["node-meta"],
    *render({ selection, services }) {
      const tags = new Map<string, Set<string>>();
      for (const instance of allInstances(services)) {
        if (selection.hasInstance(instance)) {
          const set = tags.get(instance.service) ?? new Set();
          for (const tag of instance.tags) set.add(tag);
          tags.set(instance.service, set);
        }
        yield;
      }
      return JSON.stringify(
        Object.fromEntries(Array.from(tags, ([name, set]) => [name, [...set].sort()])),
      );
    },
  },
  {
    path: "catalog/service/",
    parameters: ["tag", "node-meta"],
    subject: "service name",
    render: ({ name, presenter, selection, services }) =>
      listJson(services.instances(name), (instance) =>
        selection.hasInstance(instance) ? [presenter.catalogService(instance)] : [],
      ),
  },
  {
    path: "catalog/nodes",
    parameters: ["node-meta"],
    *render(context) {
      const nodes = yield* instancesByNode(context);
      return yield* listJson(nodes, ([name, [first]]) => [context.presenter.node(name, first)]);
    },
  },
  {
    path: "catalog/node/",
    parameters: [],
    subject: "node name",
    *render(context) {
      const { name, presenter } = context;
      const instances = new Map(yield* instancesByNode(context)).get(name);
      if (instances === undefined) return "null";
      const services = instances.map((instance) => presenter.service(instance));
      return JSON.stringify({
        Node: presenter.node(name, instances[0]),
        Services: Object.fromEntries(services.map((service) => [service.ID, service])),
      });
    },
  },
  {
    path: "health/service/",
    parameters: ["tag", "node-meta", "passing"],
    subject: "service name",
    render({ name, presenter, request, selection, services }) {
      const isPassingOnly = request.query.boolean("passing");
      return listJson(services.instances(name), (instance) => {
        if (!selection.hasInstance(instance)) return [];
        const node = nodeNameOf(instance);
        const Checks = [...presenter.nodeChecks(node), ...presenter.serviceChecks(instance)];
        const isPassing =
          instance.state === "passing" && Checks.every(({ Status }) => Status === "passing");
        if (isPassingOnly && !isPassing) return [];
        return [
          { Node: presenter.node(node, instance), Service: presenter.service(instance), Checks },
        ];
      });
    },
  },
  {
    path: "health/checks/",
    parameters: ["node-meta"],
    subject: "service name",
    render: ({ name, presenter, selection, services }) =>
      listJson(services.instances(name), (instance) =>
        selection.hasInstance(instance) ? presenter.serviceChecks(instance) : [],
      ),
  },
  {
    path: "health/state/",
    parameters: ["node-meta"],
    subject: "check state",
    *render(context) {
      const { name, presenter } = context;
      if (name !== "any" && !HEALTH_STATES.some((state) => state === name)) {
        throw httpError(400, "Invalid check state: expected any, passing, warning or critical");
      }
      const nodes = yield* instancesByNode(context);
      const owners = nodes.flatMap(([node, instances]) => [node, ...instances]);
      return yield* listJson(owners, (owner) => {
        const checks =
          typeof owner === "string" ? presenter.nodeChecks(owner) : presenter.serviceChecks(owner);
        return checks.filter(({ Status }) => name === "any" || Status === name);
      });
    },
  },
];

export function catalogRoutes(reader: CatalogReader): Route[] {
  const { view } = reader;
  const datacenters: Route = {
    method: "GET",
    path: "catalog/datacenters",
    readsImports: true,
    async handle(request) {
      const catalog = await reader.open(request, true);
      return jsonReply(catalog.datacenters().map(({ name }) => name));
    },
  };
  const agents = (): string[] => view.nodes().map(({ name }) => name);
  const toRoute = (route: CatalogRoute): Route => ({
    method: "GET",
    path: route.path,
    parameters: route.parameters,
    readsImports: true,
    handle(request) {
      const name = request.target.toString();
      if (route.subject !== undefined && name === "")
        throw httpError(400, `Missing ${route.subject}`);
      const query: CatalogQuery = {
        key: [
          route.path,
          name,
          route.parameters.map((parameter) => request.query.getAll(parameter)),
        ],
        render: (presenter, services) =>
          route.render({
            request,
            name,
            presenter,
            services,
            agents,
            selection: new Selection(request, presenter),
          }),
      };
      return reader.read(
        request,
        route.subject === "service name" ? { ...query, service: name } : query,
      );
    },
  });
  return [datacenters, ...catalogRouteTable.map(toRoute)];
}

/**
 * Returns all instances in a stable order, so that an unchanged result renders to the same JSON.
 */
function allInstances(services: Services): Instance[] {
  return services.names().flatMap((name) => services.instances(name));
}

/** The selected nodes with their visible instances, sorted by name. */
function* instancesByNode({
  agents,
  presenter,
  selection,
  services,
}: Context): Generator<void, [string, Instance[]][]> {
  const selected = agents().filter((name) => presenter.hasAgent(name) && selection.hasNode(name));
  const nodes = new Map<string, Instance[]>(selected.map((name) => [name, []]));
  for (const instance of allInstances(services)) {
    if (selection.hasInstance(instance)) {
      const name = nodeNameOf(instance);
      if (!nodes.has(name)) nodes.set(name, []);
      nodes.get(name)!.push(instance);
    }
    yield;
  }
  return [...nodes].sort(([a], [b]) => (a < b ? -1 : 1));
}

function* listJson<Item>(
  items: readonly Item[],
  present: (item: Item) => readonly object[],
): Generator<void, string> {
  const parts: string[] = [];
  for (const item of items) {
    for (const element of present(item)) parts.push(JSON.stringify(element));
    yield;
  }
  return `[${parts.join(",")}]`;
}
