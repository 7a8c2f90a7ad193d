/**
 * The entry point `@kvorum/server/member`: a member and its services, without listeners or process
 * management. Replication is implemented in `@kvorum/member`.
 */

import { peerServices as replicaServices } from "@kvorum/member";
import type { PeerServices } from "@kvorum/peer";
import { checkPromotion } from "./auth/promotion-credentials.ts";
import type { GrpcMember } from "./calls/grpc-member.ts";

export {
  type Bootstrap,
  type BootstrapMember,
  type MemberDirectories,
  type MemberEvents,
  MemberRemoved,
  OutdatedRelease,
  SERVER_VERSION,
} from "@kvorum/member";
export { Logger, MetricsRegistry } from "@kvorum/telemetry";
export { type PasswordAlgorithm, Passwords } from "./auth/passwords.ts";
export { SignedTokens } from "./auth/signed-tokens.ts";
export {
  GrpcMember,
  type MemberEnvironment,
  type MemberSettings,
} from "./calls/grpc-member.ts";
export { newBootstrap } from "./cluster/founding.ts";
export { createServerMetrics, type ServerMetrics } from "./metrics/families.ts";
export { createServices, type ServiceOptions, type Services } from "./services/index.ts";

/** The handlers for peer requests other than Raft messages. */
export function peerServices(member: GrpcMember): PeerServices {
  return replicaServices(member.replica, (token) => checkPromotion(member, token));
}
