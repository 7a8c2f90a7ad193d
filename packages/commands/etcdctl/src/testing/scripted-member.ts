/** An in-process fake member whose responses are scripted by the test. */

import { createServer, type Server } from "node:net";
import { GrpcRoutes, Http2Server, type UnaryCall } from "@kvorum/http2";

export type Responder = (call: UnaryCall, message: Uint8Array) => void;

export class ScriptedMember {
  /** `127.0.0.1:port` */
  readonly endpoint: string;
  readonly #http2: Http2Server;
  readonly #listener: Server;

  private constructor(endpoint: string, http2: Http2Server, listener: Server) {
    this.endpoint = endpoint;
    this.#http2 = http2;
    this.#listener = listener;
  }

  /** @param responses - handlers by method path, such as `/etcdserverpb.KV/Put` */
  static async start(responses: { readonly [path: string]: Responder }): Promise<ScriptedMember> {
    const routes = new GrpcRoutes();
    for (const [path, respond] of Object.entries(responses)) {
      routes.unary(path, (message, call) => respond(call, message));
    }
    const http2 = new Http2Server({ routes });
    const listener = createServer((socket) => http2.accept(socket, null));
    await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
    const { port } = listener.address() as { readonly port: number };
    return new ScriptedMember(`127.0.0.1:${port}`, http2, listener);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#listener.close();
    await this.#http2.shutdown(0);
  }
}
