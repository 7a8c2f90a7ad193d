/** /auth: the state of auth that etcd's API does not reveal, or only through the Raft log. */

import { jsonReply, jsonResponse, linearize, route, schema } from "@kvorum/feature-kit";

export const getAuthState = route({
  id: "getAuthState",
  method: "GET",
  path: "/auth",
  summary: "Report whether auth is enabled, and which users cannot have a password",
  query: {},
  responses: {
    200: jsonResponse(
      "The state of auth. `revision` increases whenever a user or a role changes",
      schema.object({
        enabled: schema.boolean,
        revision: schema.integer,
        usersWithoutPassword: schema.array(schema.string),
      }),
    ),
  },
  needsRoot: true,
  audit: () => ({ verb: "read" }),
  async handle({ calls }) {
    await linearize(calls);
    const { replica } = calls.host;
    return jsonReply(200, {
      enabled: replica.isAuthEnabled,
      revision: replica.authRevision,
      usersWithoutPassword: replica.usersWithoutPassword(),
    });
  },
});
