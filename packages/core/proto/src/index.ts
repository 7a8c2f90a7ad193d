/**
 * Messages and codecs for etcd's protocols, with one namespace per protobuf package, and the table
 * of errors that are sent over the wire.
 */

export { canonicalEncoding } from "./canonical.ts";
export {
  codeOfWireError,
  type ErrorCode,
  errorTable,
  GrpcStatus,
  grpcStatusName,
  REDIRECT_METADATA,
  RETRY_METADATA,
  RequestError,
} from "./errors.ts";
export * as authpb from "./gen/authpb.ts";
export * as etcdserverpb from "./gen/etcdserverpb.ts";
export * as keyspacepb from "./gen/keyspacepb.ts";
export * as leasepb from "./gen/leasepb.ts";
export * as membershippb from "./gen/membershippb.ts";
export * as mvccpb from "./gen/mvccpb.ts";
export * as raftpb from "./gen/raftpb.ts";
export * as snappb from "./gen/snappb.ts";
export * as v2pb from "./gen/v2pb.ts";
export * as v3electionpb from "./gen/v3electionpb.ts";
export * as v3lockpb from "./gen/v3lockpb.ts";
export * as walpb from "./gen/walpb.ts";
export {
  isGoClient,
  isRenewedToken,
  isRepeatedLogin,
  isStaleTokenReason,
  RENEWED_TOKEN_CLAIM,
  RENEWED_TOKEN_PREFIX,
  resumesWithLogin,
} from "./stale-token.ts";
export { bigintSize, int64Size, pairSize, writeBigInt, writeCounter, writePair } from "./varint.ts";
export {
  DecodeError,
  type FieldDescriptor,
  type Init,
  isLeftOut,
  lengthDelimited,
  MAX_MESSAGE_DEPTH,
  MessageDescriptor,
  type MethodDescriptor,
  Reader,
  utf8Length,
  Writer,
} from "./wire.ts";
