/** The proxy's MemberList, which reports the proxies themselves as the members. */

import type { GrpcRoutes } from "@kvorum/http2";
import { etcdserverpb as pb } from "@kvorum/proto";
import type { ProxyRecord, Registration } from "./registration.ts";
import { rawMethod, serveCall, type Upstream } from "./upstream.ts";

const PATH = "/etcdserverpb.Cluster/MemberList";

export function registerMemberList(
  routes: GrpcRoutes,
  options: {
    readonly upstream: Upstream;
    /** This proxy's record. If null, the cluster's members are listed instead. */
    readonly own: ProxyRecord | null;
    readonly registration: Registration | null;
  },
): void {
  const { upstream, own, registration } = options;
  routes.unary(PATH, (view, call) => {
    const request = view.slice();
    serveCall(call, async () => {
      if (own === null) {
        call.respond(await upstream.unary(rawMethod(PATH, "read"), request, call));
        return;
      }
      const registered = registration === null ? [] : await registration.list();
      const proxies = registered.length > 0 ? registered : [own];
      const members = proxies.map(({ name, clientUrl }) => ({
        ...pb.createMember(),
        name,
        clientURLs: [clientUrl],
      }));
      call.respond(pb.encodeMemberListResponse({ ...pb.createMemberListResponse(), members }));
    });
  });
}
