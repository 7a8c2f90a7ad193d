/** `/v1/status/`. As in Consul, these routes need no token. */

import type { ExtensionHost } from "@kvorum/server/extension";
import { jsonReply, type Route } from "../http/route.ts";

export function statusRoutes(host: ExtensionHost): Route[] {
  const addresses = (
    isSelected: (member: { ID: bigint; isLearner: boolean }) => boolean,
  ): string[] =>
    host.replica
      .members()
      .filter(isSelected)
      .map(({ peerURLs }) => (peerURLs[0] ?? "").replace(/^\w+:\/\//, ""));
  return [
    {
      method: "GET",
      path: "status/leader",
      handle() {
        if (!host.replica.expectsLeader) return jsonReply("");
        const { leaderId } = host.replica.status();
        return jsonReply(addresses(({ ID }) => ID === leaderId)[0] ?? "");
      },
    },
    {
      method: "GET",
      path: "status/peers",
      handle: () => jsonReply(addresses(({ isLearner }) => !isLearner)),
    },
  ];
}
