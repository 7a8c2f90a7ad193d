import {
  type BidiStreamHandler,
  type CallContext,
  GrpcRoutes,
  type ServerStreamHandler,
  type UnaryHandler,
} from "@kvorum/http2";
import type { Logger } from "@kvorum/telemetry";

/**
 * Routes that write a log line for each call. Enabled by --experimental-enable-grpc-logging or
 * --debug.
 */
export class LoggedRoutes extends GrpcRoutes {
  readonly #log: Logger;

  constructor(log: Logger) {
    super();
    this.#log = log;
  }

  override unary(path: string, handler: UnaryHandler): void {
    super.unary(path, (request, call) => {
      this.#write(call);
      handler(request, call);
    });
  }

  override serverStream(path: string, handler: ServerStreamHandler): void {
    super.serverStream(path, (request, call) => {
      this.#write(call);
      handler(request, call);
    });
  }

  override bidiStream(path: string, handler: BidiStreamHandler): void {
    super.bidiStream(path, (call) => {
      this.#write(call);
      handler(call);
    });
  }

  #write({ path, peer }: CallContext): void {
    this.#log.info("started call", { method: path, "remote-addr": peer.address });
  }
}
