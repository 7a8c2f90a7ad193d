/** `/v1/agent/force-leave/`: removes a failed host, and the services of its files with their drains. */

import { utf8ToBytes } from "@kvorum/base";
import { isAgentRecord, nodeKey } from "@kvorum/catalog";
import { Problem } from "@kvorum/feature-kit";
import { clientOfCaller } from "@kvorum/feature-kit/local-client";
import { retentionWrites } from "../../member/failed-hosts/retention.ts";
import { deleteSavedDrains } from "../../member/leftover-keys.ts";
import { httpError } from "../errors.ts";
import { EMPTY_REPLY, type Route } from "../http/route.ts";
import { MAX_WRITE_ATTEMPTS } from "../limits.ts";
import type { CatalogReader } from "./catalog-reader.ts";

export function forceLeaveRoute(reader: CatalogReader): Route {
  const { view } = reader;
  return {
    method: "PUT",
    path: "agent/force-leave/",
    // A host that has left is never listed, so there is nothing more to prune.
    parameters: ["prune"],
    handle(request) {
      const name = request.target.toString();
      return request.audited("write", utf8ToBytes(nodeKey(name)), async () => {
        const catalog = await reader.open(request, false);
        if (!catalog.canWrite(nodeKey(name))) throw new Problem("PermissionDenied");
        // The caller needs permission only for the node, and not for each of its services.
        using etcd = clientOfCaller(request.calls.withIdentity("system"));
        const { node } = catalog.nodeFacts(name);
        const isKnown = node !== null || view.retainedNode(name) !== null;
        const hadDrains = !isAgentRecord(node) && (await deleteSavedDrains(etcd, name));
        if (!isKnown && !hadDrains) {
          throw httpError(500, `agent: No node found with name '${name.slice(0, 255)}'`);
        }
        // As in Consul, a host that is alive stays.
        for (let attempt = 0; view.nodeFacts(name).node?.hasFailed; attempt++) {
          if (attempt === MAX_WRITE_ATTEMPTS) throw httpError(409, "The node keeps changing");
          const writes = retentionWrites(view, name, { nowMs: 0, isDismissed: true });
          await Promise.all(writes.map((write) => etcd.transaction(write)));
          await reader.open(request, false);
        }
        return EMPTY_REPLY;
      });
    },
  };
}
