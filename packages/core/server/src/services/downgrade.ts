/**
 * Maintenance.Downgrade: validates, enables or cancels a downgrade of the cluster by one minor
 * version. The version monitor (cluster/version-monitor.ts) acts on an enabled downgrade.
 * docs/spec/api.md 7.3; docs/spec/apply.md 7.
 */

import { formatVersion, isOneMinorBelow, type MinorVersion, parseVersion } from "@kvorum/base";
import type { GrpcRoutes, UnaryCall } from "@kvorum/http2";
import { etcdserverpb, membershippb, RequestError } from "@kvorum/proto";
import { RequestField } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { failCall, GatedRoutes } from "../calls/unary.ts";

export function registerDowngrade(routes: GrpcRoutes, member: GrpcMember): void {
  const gated = new GatedRoutes(routes, member, "/etcdserverpb.Maintenance");
  const { VALIDATE, ENABLE, CANCEL } = etcdserverpb.DowngradeAction;

  const respond = (call: UnaryCall): void => {
    const cluster = parseVersion(member.replica.versions.cluster ?? "");
    const version = cluster === null ? "" : `${cluster.major}.${cluster.minor}`;
    call.respondJoined(
      member.headers.field(member.store.revision, member.store.appliedTerm),
      etcdserverpb.encodeDowngradeResponse({ version }),
    );
  };

  const propose = (
    request: membershippb.DowngradeInfoSetRequest,
    call: UnaryCall,
    settled: (error: RequestError | null) => void,
  ): void =>
    member.propose(
      RequestField.DOWNGRADE_INFO_SET,
      membershippb.encodeDowngradeInfoSetRequest(request),
      (error, _response) => settled(error),
      () => call.isOpen,
    );

  /** Validates the target against all state that was committed when the call arrived. */
  const validate = (version: string, call: UnaryCall, valid: (target: string) => void): void => {
    const target = parseTarget(version);
    member.afterReadIndex((error) => {
      const { clusterVersion, downgradeTarget } = member.store.members;
      const rejection = error ?? rejectionOf(target, { clusterVersion, downgradeTarget });
      if (rejection === null) valid(formatVersion(target));
      else failCall(member, call, rejection);
    });
  };

  gated.unary("Downgrade", etcdserverpb.decodeDowngradeRequest, ({ action, version }, call) => {
    member.callers.admin(call);
    const settle = (error: RequestError | null): void => {
      if (error === null) respond(call);
      else failCall(member, call, error);
    };
    switch (action) {
      case VALIDATE:
        validate(version, call, () => respond(call));
        break;
      case ENABLE:
        validate(version, call, (ver) => {
          propose({ enabled: true, ver }, call, settle);
        });
        break;
      case CANCEL:
        member.afterReadIndex((error) => {
          if (error !== null) failCall(member, call, error);
          // As in etcd 3.6 and later, the call is idempotent.
          else if (member.store.members.downgradeTarget === null) respond(call);
          else propose({ enabled: false, ver: "" }, call, settle);
        });
        break;
      default:
        throw new RequestError("UnknownMethod");
    }
  });
}

/**
 * Parses the target version. The patch number is optional and ignored.
 * @throws RequestError WrongDowngradeVersionFormat.
 */
function parseTarget(text: string): MinorVersion {
  const target = parseVersion(text) ?? parseVersion(`${text}.0`);
  if (target === null) throw new RequestError("WrongDowngradeVersionFormat");
  return target;
}

function rejectionOf(
  target: MinorVersion,
  state: { readonly clusterVersion: string | null; readonly downgradeTarget: string | null },
): RequestError | null {
  const cluster = state.clusterVersion === null ? null : parseVersion(state.clusterVersion);
  if (cluster === null) return new RequestError("ClusterVersionUnavailable");
  if (!isOneMinorBelow(target, cluster)) return new RequestError("InvalidDowngradeTargetVersion");
  return state.downgradeTarget === null ? null : new RequestError("DowngradeInProcess");
}
