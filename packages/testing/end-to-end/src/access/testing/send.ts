/** Sends one request of the permission test. */

import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { TestedRoute } from "./routes.ts";
import type { Caller, Listener } from "./site.ts";

const RESPONSE_TIMEOUT_MS = 30_000;

type Sender = Pick<Caller, "name" | "headers" | "certificate">;

export interface Outcome {
  readonly status: number;
  /** The body and any gRPC status message. Of a stream, only the first chunk. */
  readonly text: string;
}

const DENIAL =
  /permission denied|user name is empty|invalid auth token|revision of auth store is old|CommonName of client/;

export function isDenial({ api, name }: TestedRoute, { status, text }: Outcome): boolean {
  if (api === "grpc" || api === "gateway") return DENIAL.test(text);
  // The Consul API does not reveal that a service exists to a caller that may not read it.
  return status === 401 || status === 403 || (name.startsWith("PUT /v1/agent/") && status === 404);
}

export async function send(
  listener: Listener,
  route: TestedRoute,
  caller: Sender,
): Promise<Outcome> {
  const { port, ca } = listener;
  const { certificate } = caller;
  const host = "127.0.0.1";
  const socket =
    certificate === null
      ? connectTcp({ host, port })
      : connectTls({ host, port, ca, cert: certificate.pem, key: certificate.key });
  socket.setTimeout(RESPONSE_TIMEOUT_MS, () =>
    socket.destroy(new Error(`no response to ${route.api} ${route.name} as ${caller.name}`)),
  );
  try {
    return await (route.api === "grpc" ? sendGrpc : sendHttp)(socket.setNoDelay(), route, caller);
  } finally {
    socket.destroy();
  }
}

async function sendHttp(socket: Socket, route: TestedRoute, caller: Sender): Promise<Outcome> {
  const { method, path, body } = route;
  const headers = { host: "127.0.0.1", "content-type": "application/json", ...caller.headers };
  const sent = request({ createConnection: () => socket, method, path, headers }).end(body);
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  let text = "";
  for await (const chunk of response) {
    text += chunk;
    if (response.headers["content-length"] === undefined) break;
  }
  return { status: response.statusCode!, text };
}

function sendGrpc(socket: Socket, route: TestedRoute, caller: Sender): Promise<Outcome> {
  const session = connectHttp2("http://127.0.0.1", { createConnection: () => socket });
  const stream = session.request({
    ":method": "POST",
    ":path": route.path,
    "content-type": "application/grpc",
    ...caller.headers,
  });
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(route.body.length, 1);
  stream.end(Buffer.concat([prefix, route.body]));
  return new Promise<Outcome>((resolve, reject) => {
    for (const event of ["response", "trailers"]) {
      stream.on(event, (headers: Record<string, string>) => {
        if ("grpc-status" in headers) resolve({ status: 200, text: headers["grpc-message"] ?? "" });
      });
    }
    stream.on("data", (chunk: Buffer) => resolve({ status: 200, text: chunk.toString() }));
    stream.on("error", reject);
    session.on("error", reject);
  }).finally(() => session.destroy());
}
