import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { concatBytes } from "@kvorum/base";
import { GrpcRoutes } from "../grpc/routes.ts";
import {
  DATA,
  END_STREAM,
  frame,
  grpcFields,
  headers,
  message,
  PREFACE,
  settings,
  windowUpdate,
} from "../testing/frames.ts";
import { Http2Server } from "./server.ts";

const MIB = 1 << 20;

/** To a client that reads faster than anybody writes. */
class QuickSocket extends Socket {
  takenBytes = 0;

  override _write(bytes: Uint8Array, _encoding: string, done: () => void): void {
    this.takenBytes += bytes.length;
    done();
  }
}

test("a large answer to a quick client leaves over several turns of the event loop", async (context) => {
  const part = new Uint8Array(MIB / 4);
  const routes = new GrpcRoutes();
  routes.unary("/t.S/Large", (_request, call) => {
    const pump = (): void => {
      while (call.respondPart(part));
    };
    call.onDrain(pump);
    call.respondInParts(16 * MIB);
    pump();
  });
  const socket = new QuickSocket();
  context.after(() => socket.destroy());
  const opening = [PREFACE, settings([4, 1 << 30]), windowUpdate(0, 1 << 30)];
  const request = [
    headers(1, grpcFields("/t.S/Large")),
    frame(DATA, END_STREAM, 1, message(new Uint8Array(0))),
  ];
  new Http2Server({ routes }).accept(socket, concatBytes([...opening, ...request]));
  for (let before = 0; before < 16 * MIB; ) {
    const turnBytes = socket.takenBytes - before;
    assert.ok(turnBytes > 0 && turnBytes < 2 * MIB, `${turnBytes} bytes in one turn`);
    before = socket.takenBytes;
    await new Promise((resolve) => setImmediate(resolve));
  }
});
