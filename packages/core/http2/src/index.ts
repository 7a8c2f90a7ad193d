/** HTTP/2 and gRPC server and client: an I/O-free connection core with a thin socket layer. */

export { referencedTimers, systemClock, unreferencedTimers } from "@kvorum/base/system";
export type { Http2Limits } from "./core/limits.ts";
export type { SlowCall } from "./core/observer.ts";
export { GrpcError } from "./grpc/error.ts";
export type { HttpCall, HttpHandler } from "./grpc/http-stream.ts";
export type { Metadata } from "./grpc/metadata.ts";
export {
  type BidiStreamHandler,
  type CallContext,
  type CancelReason,
  GrpcRoutes,
  type Peer,
  type Route,
  type ServerStreamHandler,
  type StreamCall,
  type UnaryCall,
  type UnaryHandler,
} from "./grpc/routes.ts";
export { GrpcStatus, parseGrpcTimeout } from "./grpc/status.ts";
export { type ChannelOptions, ClientStream, GrpcChannel } from "./shell/channel.ts";
export { Http2Server } from "./shell/server.ts";
export { sniffProtocol } from "./shell/sniff.ts";
export { type DirectSocket, isDirectSocket } from "./shell/socket-link.ts";
export { UnfinishedHandshakes } from "./shell/unfinished-handshakes.ts";
