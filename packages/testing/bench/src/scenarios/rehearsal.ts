/**
 * Runs a load against a stub server that sends a fixed response, so that the client's code is
 * JIT-compiled before the first measured call.
 */

import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import type { UnaryPlan } from "../load-plan.ts";
import { runLoad } from "../load-run.ts";

/** A gRPC message with an empty response header. */
const RESPONSE = Buffer.from([0, 0, 0, 0, 2, 0x0a, 0]);

/** Warms up the client by running `plan` against the stub server. The plan's port is ignored. */
export async function rehearse(plan: UnaryPlan): Promise<void> {
  const server = createServer();
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.respond(
      { ":status": 200, "content-type": "application/grpc" },
      { waitForTrailers: true },
    );
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.resume();
    stream.on("end", () => stream.end(RESPONSE));
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  try {
    await runLoad({ ...plan, port: (server.address() as AddressInfo).port });
  } finally {
    const closed = once(server, "close");
    server.close();
    await closed;
  }
}
