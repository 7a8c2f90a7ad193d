/** /revisions/{revision}: the time of any revision. It reveals when other users write, so it needs root. */

import {
  badRequest,
  intervalJson,
  jsonReply,
  jsonResponse,
  requireTimeOf,
  route,
  schema,
} from "@kvorum/feature-kit";

export const getRevision = route({
  id: "getRevision",
  method: "GET",
  path: "/revisions/{revision}",
  summary: "Look up when a revision was committed, even after its compaction",
  needsRoot: true,
  query: {},
  responses: {
    200: jsonResponse("The time", schema.object({ revision: schema.integer, time: schema.time })),
  },
  audit: () => ({ verb: "read" }),
  handle({ target, calls }) {
    if (!/^\d{1,16}$/.test(target.toString())) throw badRequest("the revision must be an integer");
    const revision = Number(target.toString());
    return jsonReply(200, { revision, time: intervalJson(requireTimeOf(calls.host, revision)) });
  },
});
