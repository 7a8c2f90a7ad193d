/**
 * A member with its services, without listeners and process matters. Programs of the first release
 * import it as `@kvorum/server/member`; what replicates is in `@kvorum/member`.
 */

import { peerServices as replicaServices } from "@kvorum/member";
import type { PeerServices } from "@kvorum/peer";
import { checkPromotion } from "../auth/promotion-credentials.ts";
import type { GrpcMember } from "./grpc-member.ts";

export {
  type Bootstrap,
  /** @deprecated Bootstrap */
  type Bootstrap as Founding,
  type BootstrapMember,
  /** @deprecated BootstrapMember */
  type BootstrapMember as FoundingMember,
  type MemberDirectories,
  type MemberEvents,
  MemberRemoved,
  OutdatedRelease,
  SERVER_VERSION,
} from "@kvorum/member";
export { Logger, MetricsRegistry } from "@kvorum/telemetry";
export { type PasswordAlgorithm, Passwords } from "../auth/passwords.ts";
export { SignedTokens } from "../auth/signed-tokens.ts";
export {
  newBootstrap,
  /** @deprecated newBootstrap */
  newBootstrap as newFounding,
} from "../cluster/bootstrap.ts";
export { createServerMetrics, type ServerMetrics } from "../metrics/families.ts";
export { createServices, type ServiceOptions, type Services } from "../services/index.ts";
export { GrpcMember as Member, type MemberSettings, type MemberWorld } from "./grpc-member.ts";

/** What a member answers to the others beside raft. */
export function peerServices(member: GrpcMember): PeerServices {
  return replicaServices(member.replica, (token) => checkPromotion(member, token));
}
