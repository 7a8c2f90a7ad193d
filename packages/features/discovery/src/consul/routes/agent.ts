/** The writes of `/v1/agent/`. Every member acts as the agent of the client's host. */

import { HEALTH_STATES, nodeKey } from "@kvorum/catalog";
import { Problem, parseJsonBody } from "@kvorum/feature-kit";
import { httpError } from "../errors.ts";
import { AUTHORIZE_PARAMETER } from "../http/agent-headers.ts";
import { type ConsulRequest, jsonReply, type Route } from "../http/route.ts";
import { MAX_AGENT_BODY_BYTES } from "../limits.ts";
import type { AgentIndex } from "../model/agent-index.ts";
import { BodyFields } from "../model/body-fields.ts";
import { parseCheck, parseStandaloneCheck, parseStatus } from "../model/check-registration.ts";
import { parseService } from "../model/registration.ts";
import { AgentWriter } from "./agent-writer.ts";
import { CatalogEditor } from "./catalog-editor.ts";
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
    handle: (request) =>
      CatalogEditor.use(request, reader, (editor) =>
        action(new AgentWriter(request, editor, index), request, request.target.toString()),
      ),
  });
  const withBody = { maxBodyBytes: MAX_AGENT_BODY_BYTES };
  const maintenance = { parameters: ["enable", "reason"] };
  /** A request that `kvorum agent` carries out, after the member has authorized it. */
  const control = (action: string, reason: string): Route => ({
    method: "PUT",
    path: `agent/${action}`,
    parameters: [AUTHORIZE_PARAMETER],
    async handle(request) {
      const catalog = await reader.open(request, false);
      if (!catalog.canWrite(nodeKey(request.node))) throw new Problem("PermissionDenied");
      if (request.query.boolean(AUTHORIZE_PARAMETER)) return jsonReply(true);
      throw httpError(501, `${reason}; send the ${action} to kvorum agent`);
    },
  });
  return [
    control("reload", "A member has no service files"),
    control("leave", "A member leaves with kvorum member remove"),
    write(
      "service/register",
      { ...withBody, parameters: ["replace-existing-checks"] },
      (writer, { body, clientHost, query }) =>
        writer.register(
          parseService(parseJsonBody(body), clientHost, parseCheck),
          query.boolean("replace-existing-checks"),
        ),
    ),
    write("service/deregister/", {}, (writer, _request, id) => writer.deregister(id)),
    write("service/maintenance/", maintenance, (writer, request, id) =>
      writer.setMaintenance(id, maintenanceReason(request)),
    ),
    write("maintenance", maintenance, (writer, request) =>
      writer.setNodeMaintenance(maintenanceReason(request)),
    ),
    write("check/register", withBody, (writer, { body }) => {
      const { serviceId, check } = parseStandaloneCheck(parseJsonBody(body), parseCheck);
      return writer.addCheck(serviceId, check);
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

/** Returns null if the request ends the maintenance. */
function maintenanceReason({ query }: ConsulRequest): string | null {
  if (!query.get("enable")) throw httpError(400, "Missing value for enable");
  return query.boolean("enable") ? (query.get("reason") ?? "") : null;
}
