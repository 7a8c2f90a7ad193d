import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { buffer, text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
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
