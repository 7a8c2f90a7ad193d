import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { FakeTime } from "@kvorum/base/testing";
import { BodyReading } from "./body-reading.ts";
import type { BodyReader, HttpExchange } from "./exchange.ts";
import { HttpBuffers } from "./http-buffers.ts";
import { MAX_BODIES_BYTES, MAX_BODY_BYTES } from "./limits.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

/** A client that has sent part of a body, and leaves its request open. */
class Client {
  reader!: BodyReader;
  status: number | null = null;

  constructor(bodies: BodyReading) {
    const exchange: Partial<HttpExchange> = {
      remoteAddress: "here",
      header: () => undefined,
      setHeader: () => {},
      onGone: () => {},
      readBody: (reader) => {
        this.reader = reader;
      },
      respond: (status) => {
        this.status = status;
      },
    };
    bodies.read(exchange as HttpExchange, () => assert.fail("no body is complete"));
  }
}

test("a rejected request's data is freed while its client is still connected", async () => {
  const timers = new FakeTime();
  const bodies = new BodyReading(timers, new HttpBuffers({ timers }));
  const shared = new Uint8Array(MAX_BODY_BYTES);
  for (let bytes = MAX_BODY_BYTES; bytes <= MAX_BODIES_BYTES; bytes += MAX_BODY_BYTES) {
    new Client(bodies).reader.onChunk(shared);
  }
  const rejected = new Client(bodies);
  const sent = (): WeakRef<Uint8Array> => {
    const chunk = new Uint8Array(MAX_BODY_BYTES);
    rejected.reader.onChunk(chunk);
    return new WeakRef(chunk);
  };
  const chunk = sent();
  assert.equal(rejected.status, 503);
  await new Promise((resolve) => setImmediate(resolve));
  collectGarbage();
  assert.equal(chunk.deref(), undefined);
  rejected.reader.onEnd();
});
