/** The reads of `/v1/agent/`, which show the client's node. */

import { createHash } from "node:crypto";
import { type HealthState, type Instance, isAgentRecord, worstState } from "@kvorum/catalog";
import { httpError } from "../errors.ts";
import { compileFilter, type Filter } from "../filter/filter.ts";
import { checkShape, type Shape, serviceShape } from "../filter/selectors.ts";
import { type ConsulRequest, jsonReply, type Reply, type Route } from "../http/route.ts";
import type { AgentIndex } from "../model/agent-index.ts";
import { listJson, objectJson } from "../model/json.ts";
import { nodeIdOf, nodeNameOf, Presenter } from "../model/presenter.ts";
import type { CatalogReader } from "./catalog-reader.ts";
import { clientMember } from "./members.ts";

/** The newest release that this API was compared with. Clients select features by it. */
const CONSUL_VERSION = "1.22.0";
const HEALTH_STATUSES: Record<HealthState, number> = { passing: 200, warning: 429, critical: 503 };

export function agentReadRoutes(reader: CatalogReader, index: AgentIndex): Route[] {
  const { datacenter } = reader.view.layout;
  const open = async (request: ConsulRequest) =>
    new Presenter(await reader.open(request, request.query.isStale), datacenter);
  const serviceOf = (presenter: Presenter, instance: Instance) => ({
    ...presenter.service(instance),
    Datacenter: datacenter,
    // Consul's agent routes have these fields only for the services of a mesh.
    Proxy: undefined,
    Connect: undefined,
  });
  /** The checks of the node that an agent runs, and its maintenance. */
  const nodeChecksOf = (presenter: Presenter, node: string) =>
    presenter
      .nodeChecks(node, undefined)
      .filter(({ CheckID, Type }) => Type !== "" || (CheckID !== "serfHealth" && hasAgent(node)));
  const hasAgent = (node: string): boolean => isAgentRecord(reader.view.nodeFacts(node).node);

  const list = (
    path: string,
    shape: Shape,
    render: (
      presenter: Presenter,
      instances: Instance[],
      node: string,
      filter: Filter,
    ) => Generator<void, string>,
  ): Route => ({
    method: "GET",
    path,
    parameters: ["filter"],
    handle(request) {
      const { node, query } = request;
      const filterText = query.get("filter") ?? "";
      const filter = compileFilter(filterText, shape);
      return reader.readOnce(request, {
        node: index.isClusterScope ? undefined : node,
        key: [path, node, filterText],
        instances: () => index.instances(node),
        *render({ presenter, instances }) {
          const visible = instances.filter((one) => presenter.isVisible(one));
          return { body: yield* render(presenter, visible, node, filter) };
        },
      });
    },
  });

  /** Load balancers poll these routes, so the status reflects the worst check. */
  const health = (by: "id" | "name"): Route => ({
    method: "GET",
    path: `agent/health/service/${by}/`,
    parameters: ["format"],
    async handle(request): Promise<Reply> {
      const { node, query } = request;
      const target = request.target.toString();
      const presenter = await open(request);
      const instances =
        by === "id"
          ? index.withServiceId(node, target)
          : index.instances(node).filter(({ service }) => service === target);
      const reports: { readonly state: HealthState; readonly status: string }[] = [];
      const job = listJson(instances, (instance) => {
        if (!presenter.isVisible(instance) || (by === "id" && reports.length > 0)) return [];
        const ofNode = nodeChecksOf(presenter, nodeNameOf(instance));
        const Checks = [...presenter.serviceChecks(instance), ...ofNode];
        const state = worstState(Checks.map(({ Status }) => ({ state: Status })));
        const status = Checks.some(({ Type }) => Type === "maintenance") ? "maintenance" : state;
        reports.push({ state, status });
        return [{ AggregatedStatus: status, Service: serviceOf(presenter, instance), Checks }];
      });
      const json = await request.budget.withPageSlot(() => request.calls.host.runSliced(job));
      if (reports.length === 0)
        throw httpError(404, `Unknown service ${by} ${JSON.stringify(target)}`);
      const state = worstState(reports);
      const status = HEALTH_STATUSES[state];
      if (query.get("format") === "text")
        return { status, body: Buffer.from(by === "id" ? reports[0]!.status : state) };
      return { status, body: by === "id" ? json.slice(1, -1) : json };
    },
  });

  return [
    {
      method: "GET",
      path: "agent/self",
      handle: ({ clientHost, node }) =>
        jsonReply({
          Config: {
            Datacenter: datacenter,
            PrimaryDatacenter: datacenter,
            NodeName: node,
            NodeID: nodeIdOf(datacenter, node),
            Revision: "",
            Server: true,
            Version: CONSUL_VERSION,
          },
          DebugConfig: {},
          Member: clientMember(node, clientHost, datacenter),
          Stats: {},
          Meta: {},
        }),
    },
    list("agent/services", serviceShape, (presenter, instances, _node, filter) =>
      objectJson(instances, (instance) =>
        [serviceOf(presenter, instance)].filter(filter).map((service) => [service.ID, service]),
      ),
    ),
    list("agent/checks", checkShape, (presenter, instances, node, filter) =>
      objectJson([null, ...instances], (instance) =>
        (instance === null ? nodeChecksOf(presenter, node) : presenter.serviceChecks(instance))
          .filter(filter)
          .map((check) => [check.CheckID, check]),
      ),
    ),
    {
      method: "GET",
      path: "agent/service/",
      async handle(request) {
        const id = request.target.toString();
        const presenter = await open(request);
        const instance = index
          .withServiceId(request.node, id)
          .find((one) => presenter.isVisible(one));
        if (instance === undefined) throw httpError(404, `unknown service ID: ${id}`);
        const service = serviceOf(presenter, instance);
        const content = JSON.stringify({ ...service, CreateIndex: 0, ModifyIndex: 0 });
        const ContentHash = createHash("sha256").update(content).digest("hex").slice(0, 16);
        return jsonReply({ ContentHash, ...service });
      },
    },
    health("id"),
    health("name"),
  ];
}
