import assert from "node:assert/strict";
import { connect, createServer, type Server } from "node:net";
import { getPriority, release } from "node:os";
import { test } from "node:test";
import { bindSharedPort, SystemCallError, shortenTimeSlice } from "./c-library.ts";

const skip = process.platform === "linux" ? false : "only Linux has these calls";

function listen(host: string, port: number): Promise<{ server: Server; port: number }> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.end("hello"));
    server.on("error", reject);
    server.listen({ fd: bindSharedPort({ host, port }) }, () => {
      const address = server.address();
      resolve({ server, port: typeof address === "object" ? (address?.port ?? 0) : 0 });
    });
  });
}

for (const host of ["127.0.0.1", "::1", "::ffff:127.0.0.1"]) {
  test(`bindSharedPort() lets two servers listen on one port of ${host}`, { skip }, async (t) => {
    const first = await listen(host, 0);
    const second = await listen(host, first.port);
    t.after(() => {
      first.server.close();
      second.server.close();
    });
    assert.equal(second.port, first.port);
    let text = "";
    for await (const chunk of connect({ host, port: first.port })) text += String(chunk);
    assert.equal(text, "hello");
    // A server that does not enable port sharing cannot bind the port.
    const alone = createServer();
    const code = await new Promise((resolve) => {
      alone.on("error", (error: NodeJS.ErrnoException) => resolve(error.code));
      alone.listen(first.port, host, () => resolve("bound"));
    });
    assert.equal(code, "EADDRINUSE");
  });
}

test("bindSharedPort() names the address that it could not bind", { skip }, () => {
  assert.throws(() => bindSharedPort({ host: "192.0.2.1", port: 1 }), SystemCallError);
  assert.throws(
    () => bindSharedPort({ host: "localhost", port: 1 }),
    /localhost is not an IP address/,
  );
});

test("shortenTimeSlice() never lengthens the time slice or changes the priority", { skip }, () => {
  const hasSlices = release().localeCompare("6.12", "en", { numeric: true }) >= 0;
  const priority = getPriority();
  assert.equal(shortenTimeSlice(500_000), hasSlices);
  assert.equal(shortenTimeSlice(600_000), false);
  assert.equal(shortenTimeSlice(400_000), hasSlices);
  assert.equal(getPriority(), priority);
});
