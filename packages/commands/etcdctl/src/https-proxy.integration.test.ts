import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { kvorumServer, MemberProcess, repositoryRoot } from "@kvorum/testkit";

test("etcdctl reaches a member that only HTTPS_PROXY can resolve", async (t) => {
  await using member = await MemberProcess.start({ command: kvorumServer()! });
  const proxy = createServer().on("connect", (_, client) => {
    const target = connect(member.clientPort, "127.0.0.1");
    for (const socket of [client, target]) socket.on("error", () => socket.destroy());
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    client.pipe(target).pipe(client);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  const { stdout, stderr } = await promisify(execFile)(
    join(repositoryRoot, "bin/etcdctl"),
    [
      "put",
      "a",
      "b",
      "--endpoints=etcd.invalid:2379",
      "--dial-timeout=10s",
      "--command-timeout=1m",
    ],
    {
      env: {
        PATH: process.env["PATH"],
        HTTPS_PROXY: `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      },
    },
  );
  assert.deepEqual([stdout, stderr], ["OK\n", ""]);
});
