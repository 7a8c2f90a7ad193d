import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { buffer, text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { splice } from "./splice.ts";

/** Returns both ends of a connection. Only the first allows a half-close. */
async function socketPair(t: TestContext): Promise<[Socket, Socket]> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const outer = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
  const [inner] = (await once(server, "connection")) as [Socket];
  server.close();
  t.after(() => [outer.destroy(), inner.destroy()]);
  return [outer, inner];
}

test("a client that half-closes still gets the response", async (t) => {
  const [[client, front], [member, back]] = [await socketPair(t), await socketPair(t)];
  splice(front, back);
  client.end("request");
  await once(member.resume(), "end");
  member.end("response");
  assert.equal(await text(client), "response");
});

test("output that is queued when the member closes is still sent", async (t) => {
  const [[client, front], [, back]] = [await socketPair(t), await socketPair(t)];
  splice(front, back);
  const sizeBytes = 32 << 20;
  const forwarded = once(back, "data");
  back.push(Buffer.alloc(sizeBytes));
  await forwarded;
  await once(back.destroy(), "close");
  assert.equal((await buffer(client)).length, sizeBytes);
});

test("connections that share the read buffer keep their bytes under backpressure", async (t) => {
  const transfer = async () => {
    const [[client, front], [member, back]] = [await socketPair(t), await socketPair(t)];
    const sent = randomBytes(24 << 20);
    client.end(sent);
    // Bytes that arrive before the splice come first.
    await once(front, "readable");
    let firstByte = -1;
    splice(front, back, (byte) => (firstByte = byte));
    await until(() => back.writableNeedDrain && front.isPaused());
    assert.ok(back.writableLength < 1 << 20);
    assert.ok((await buffer(member)).equals(sent));
    assert.equal(firstByte, sent[0]);
  };
  await Promise.all([transfer(), transfer()]);
});
