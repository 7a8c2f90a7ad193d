import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { test } from "node:test";
import { connect } from "node:tls";
import { offeredProtocols } from "./client-hello.ts";

function helloWith(ALPNProtocols: string[]): Promise<Buffer> {
  const { promise, resolve } = Promise.withResolvers<Buffer>();
  const socket = new Duplex({ read() {}, write: (chunk) => resolve(Buffer.from(chunk)) });
  const client = connect({ socket, ALPNProtocols, servername: "h2" }).on("error", () => {});
  return promise.finally(() => client.destroy());
}

test("offeredProtocols() waits for the whole record, and lists the protocols", async () => {
  for (const protocols of [[], ["h2"], ["grpc-exp", "h2", "http/1.1"]]) {
    const hello = await helloWith(protocols);
    assert.deepEqual(offeredProtocols(hello), protocols);
    for (let end = 0; end < hello.length; end++) {
      assert.equal(offeredProtocols(hello.subarray(0, end)), null);
    }
  }
  assert.deepEqual(offeredProtocols(Buffer.from("G")), []);
});

test("offeredProtocols() does not throw for a corrupt or short record", async () => {
  const hello = await helloWith(["h2"]);
  for (let index = 5; index < hello.length; index++) {
    for (const value of [0, 255])
      assert.ok(offeredProtocols(Buffer.from(hello).fill(value, index, index + 1)));
    const short = Buffer.from(hello);
    short.writeUInt16BE(index - 5, 3);
    assert.deepEqual(offeredProtocols(short), []);
  }
});
