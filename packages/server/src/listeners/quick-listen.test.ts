import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { listenQuickly } from "./quick-listen.ts";

for (const host of ["127.0.0.1", "localhost"]) {
  test(`${host} is bound as Node binds it, and a port in use is refused alike`, async (t) => {
    const [quick, usual, second] = [
      createServer((socket) => socket.end()),
      createServer(),
      createServer(),
    ];
    t.after(() => quick.close());
    listenQuickly(quick, { host, port: 0, backlog: 8 });
    await once(quick, "listening");
    const { address, port } = quick.address() as AddressInfo;
    await once(connect(port, address).resume(), "close");

    usual.listen({ host, port });
    const [expected] = await once(usual, "error");
    listenQuickly(second, { host, port, backlog: 8 });
    const [error] = await once(second, "error");
    assert.equal(error.code, "EADDRINUSE");
    assert.deepEqual(error, expected);
  });
}
