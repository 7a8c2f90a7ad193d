/** HTTP/2 and gRPC server and client: an I/O-free connection core with a thin socket layer. */

export { systemClock, systemTimers, wakefulTimers } from "@kvorum/base/system";
export { SlabCopier } from "./core/byte-copy.ts";
export { completeLimits, DEFAULT_LIMITS, type Http2Limits } from "./core/limits.ts";
export {
  type ConnectionClosedEvent,
  Http2Counters,
  type Http2Observer,
  type LimitName,
  type SlowCall,
} from "./core/observer.ts";
export { ErrorCode } from "./core/protocol.ts";
export type { CallOptions } from "./grpc/client-call.ts";
export type { Gzip } from "./grpc/compression.ts";
export { GrpcError } from "./grpc/error.ts";
export type { HttpBodyReader, HttpCall, HttpHandler } from "./grpc/http-stream.ts";
export {
  decodeBinaryMetadata,
  encodeBinaryMetadata,
  type Metadata,
} from "./grpc/metadata.ts";
export {
  type BidiStreamHandler,
  type CallContext,
  type CancelReason,
  GrpcRoutes,
  type Peer,
  type Route,
  type RouteKind,
  type ServerStreamHandler,
  type StreamCall,
  type UnaryCall,
  type UnaryHandler,
} from "./grpc/routes.ts";
export {
  decodeGrpcMessage,
  encodeGrpcMessage,
  encodeGrpcTimeout,
  GrpcStatus,
  parseGrpcTimeout,
} from "./grpc/status.ts";
export {
  type ChannelEnd,
  type ChannelOptions,
  ClientStream,
  GrpcChannel,
  type UnaryOptions,
} from "./shell/channel.ts";
export { Http2Server, type Http2ServerOptions } from "./shell/server.ts";
export { MAX_REQUEST_LINE_BYTES, type SniffedProtocol, sniffProtocol } from "./shell/sniff.ts";
export { zlibGzip } from "./shell/zlib-gzip.ts";
