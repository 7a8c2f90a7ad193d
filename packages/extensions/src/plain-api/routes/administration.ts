/** /rpc and /snapshot: members, users and maintenance, under this API's rules for callers and browsers. */

import * as pb from "@kvorum/proto/etcdserverpb";
import { gatewayMethods, jsonToProto, protoToJson } from "@kvorum/server/extension";
import { parseJsonBody } from "../http/json-body.ts";
import { jsonReply, jsonResponse, route } from "../http/route.ts";
import { badRequest, Problem } from "../problems.ts";

/** The paths of the JSON gateway, below /v3/, that this API offers. */
const OFFERED = /^(cluster\/|auth\/|maintenance\/(?!snapshot$)|kv\/compaction$)/;
const READS = /\/(list|get|status|hash|hashkv|authenticate)$/;

export const rpc = route({
  id: "callRpc",
  method: "POST",
  path: "/rpc/{method+}",
  summary:
    "Call a cluster, auth or maintenance method, or kv/compaction, with the path and JSON of the v3 gateway",
  query: {},
  body: { type: "object" },
  responses: { 200: jsonResponse("The response in the gateway's JSON", { type: "object" }) },
  isAllowedReadOnly: true,
  async handle({ target, body, calls, isReadOnly }) {
    const name = target.toString("latin1");
    const method = OFFERED.test(name) ? gatewayMethods.get(`/v3/${name}`) : undefined;
    if (method === undefined)
      throw new Problem("RouteNotFound", `there is no method ${JSON.stringify(name)}`);
    let request: Uint8Array;
    try {
      request = jsonToProto(
        method.request,
        Buffer.from(JSON.stringify(body.length === 0 ? {} : parseJsonBody(body))),
      );
    } catch (error) {
      throw error instanceof Problem ? error : badRequest((error as Error).message);
    }
    const isRead =
      READS.test(name) ||
      (name === "maintenance/alarm" &&
        pb.decodeAlarmRequest(request).action === pb.AlarmAction.GET);
    if (isReadOnly && !isRead) throw new Problem("ReadOnly");
    const json = await calls.call(
      {
        path: method.path,
        kind: isRead ? "read" : "write",
        encode: () => request,
        decode: (response) => protoToJson(method.response, response),
      },
      {},
      // These two help to diagnose a cluster that has lost its quorum.
      { isStale: name === "maintenance/status" || name === "cluster/member/list" },
    );
    return jsonReply(200, json);
  },
});

export const snapshot = route({
  id: "getSnapshot",
  method: "GET",
  path: "/snapshot",
  summary: "Download a backup of the v3 data, as `etcdctl snapshot save` writes it",
  query: {},
  responses: {
    200: { description: "The snapshot file", content: { "application/octet-stream": {} } },
  },
  isLongLived: () => true,
  async handle({ exchange, calls, output }) {
    const stream = calls.open("/etcdserverpb.Maintenance/Snapshot", { isStale: true });
    stream.write(pb.encodeSnapshotRequest({}));
    for await (const { blob } of calls.responses(stream, pb.decodeSnapshotResponse)) {
      if (!exchange.hasBegun) {
        exchange.setHeader("Content-Disposition", 'attachment; filename="snapshot.db"');
        output.begin("application/octet-stream", calls.host.replica.revision);
      }
      if (exchange.method === "HEAD") break;
      await output.write(blob);
    }
    exchange.end();
    return null;
  },
});
