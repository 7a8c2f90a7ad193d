import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { FakeTime } from "@kvorum/base/testing";
import type { BodyReader, HttpExchange } from "../exchange.ts";
import { MAX_BODIES_BYTES, MAX_BODY_BYTES } from "../limits.ts";
import { BodyReading } from "./body-reading.ts";
import { HttpBuffers } from "./http-buffers.ts";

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

test("a body is rejected as soon as it exceeds its limit, and the connection then closes", () => {
  const timers = new FakeTime();
  const bodies = new BodyReading(timers, new HttpBuffers({ timers }));
  const read = (...chunkSizes: number[]) => {
    const events: unknown[] = [];
    const exchange: Partial<HttpExchange> = {
      remoteAddress: "here",
      header: () => undefined,
      setHeader: (name, value) => void events.push(`${name}: ${value}`),
      onGone: () => {},
      readBody: (reader) => {
        for (const size of chunkSizes) reader.onChunk(new Uint8Array(size));
        events.push("end");
        reader.onEnd();
      },
    };
    bodies.read(exchange as HttpExchange, (body) => events.push(body?.length ?? null), 10);
    return events;
  };
  assert.deepEqual(read(6, 4), ["end", 10]);
  assert.deepEqual(read(6, 5, 1), ["Connection: close", null, "end"]);
});
