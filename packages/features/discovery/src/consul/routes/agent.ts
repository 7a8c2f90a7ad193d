/** `/v1/agent/`. Every member acts as the agent of the client's host. */

import { HEALTH_STATES, type Instance } from "@kvorum/catalog";
import { parseJsonBody } from "@kvorum/feature-kit";
import { httpError } from "../errors.ts";
import {
  type ConsulRequest,
  EMPTY_REPLY,
  jsonReply,
  type Reply,
  type Route,
} from "../http/route.ts";
import { MAX_AGENT_BODY_BYTES } from "../limits.ts";
import type { AgentIndex } from "../model/agent-index.ts";
import { BodyFields } from "../model/body-fields.ts";
import { nodeIdOf, Presenter } from "../model/presenter.ts";
import { parseService, parseStandaloneCheck, parseStatus } from "../model/registration.ts";
import { AgentWriter } from "./agent-writer.ts";
import type { CatalogReader } from "./catalog-reader.ts";

const STATE_PATHS = { passing: "pass", warning: "warn", critical: "fail" } as const;

export function agentRoutes(reader: CatalogReader, index: AgentIndex): Route[] {
  const write = (
    path: string,
    options: Pick<Route, "parameters" | "maxBodyBytes">,
    action: (writer: AgentWriter, request: ConsulRequest, id: string) => Promise<void>,
  ): Route => ({
    method: "PUT",
    path: `agent/${path}`,
    ...options,
    async handle(request) {
      const writer = new AgentWriter(request, reader, index);
      try {
        await action(writer, request, request.target.toString());
        return EMPTY_REPLY;
      } finally {
        writer.close();
      }
    },
  });
  const { datacenter } = reader.view.layout;
  const withBody = { maxBodyBytes: MAX_AGENT_BODY_BYTES };

  /**
   * Calls `present` for each of the client's instances, and responds with one object that contains
   * all the returned properties.
   */
  async function list(request: ConsulRequest, present: Present): Promise<Reply> {
    const presenter = new Presenter(await reader.open(request, request.query.isStale), datacenter);
    const job = objectJson(index.instances(request.clientHost), presenter, present);
    const body = await request.budget.withPageSlot(() => request.calls.host.runSliced(job));
    return { status: 200, body };
  }

  return [
    {
      method: "GET",
      path: "agent/self",
      handle({ clientHost: node }) {
        const NodeID = nodeIdOf(datacenter, node);
        return jsonReply({
          Config: {
            Datacenter: datacenter,
            NodeName: node,
            NodeID,
            Server: true,
          },
          Member: { Name: node, Addr: node, Status: 1 },
          Meta: {},
        });
      },
    },
    {
      method: "GET",
      path: "agent/services",
      handle: (request) =>
        list(request, (presenter, instance) => {
          const service = presenter.service(instance);
          return [[service.ID, service]];
        }),
    },
    {
      method: "GET",
      path: "agent/checks",
      handle: (request) =>
        list(request, (presenter, instance) =>
          presenter.serviceChecks(instance).map((check) => [check.CheckID, check]),
        ),
    },
    write(
      "service/register",
      { ...withBody, parameters: ["replace-existing-checks"] },
      (writer, { body, clientHost, query }) =>
        writer.register(
          parseService(parseJsonBody(body), clientHost),
          query.boolean("replace-existing-checks"),
        ),
    ),
    write("service/deregister/", {}, (writer, _request, id) => writer.deregister(id)),
    write("service/maintenance/", { parameters: ["enable", "reason"] }, (writer, { query }, id) => {
      if (!query.get("enable")) throw httpError(400, "Missing value for enable");
      return writer.setMaintenance(
        id,
        query.boolean("enable") ? (query.get("reason") ?? "") : null,
      );
    }),
    write("check/register", withBody, (writer, { body }) => {
      const { serviceId, ...registration } = parseStandaloneCheck(parseJsonBody(body));
      return writer.addCheck(serviceId, registration);
    }),
    write("check/deregister/", {}, (writer, _request, id) => writer.removeCheck(id)),
    write("check/update/", withBody, (writer, { body }, id) => {
      const fields = new BodyFields(parseJsonBody(body));
      const result = {
        state: parseStatus(fields.string("Status")),
        reason: fields.string("Output"),
      };
      fields.rejectUnread();
      return writer.beat(id, result);
    }),
    ...HEALTH_STATES.map((state) =>
      write(`check/${STATE_PATHS[state]}/`, { parameters: ["note"] }, (writer, { query }, id) =>
        writer.beat(id, { state, reason: query.get("note") ?? "" }),
      ),
    ),
  ];
}

type Present = (
  presenter: Presenter,
  instance: Instance,
) => (readonly [name: string, value: object])[];

function* objectJson(
  instances: readonly Instance[],
  presenter: Presenter,
  present: Present,
): Generator<void, string> {
  const members: string[] = [];
  for (const instance of instances) {
    for (const [name, value] of presenter.isVisible(instance) ? present(presenter, instance) : []) {
      members.push(`${JSON.stringify(name)}:${JSON.stringify(value)}`);
    }
    yield;
  }
  return `{${members.join(",")}}`;
}
