/** Each server's proxies in front of a Go member. Only the proxy's CPU time counts. */

import { kv } from "@kvorum/transport";
import { startProxy } from "../../scenarios/proxy-process.ts";
import { Grpc } from "../grpc-client.ts";
import { bytes, keyOf, prefixRange, repeat } from "../loops.ts";
import type { Suite } from "../suite.ts";

const proxySuite = (name: "grpc-proxy" | "gateway"): Suite => ({
  name,
  needs: ["etcd-3.7"],
  async start(side) {
    const backend = await side.startGoMember();
    const { port, pid } = await startProxy(side.site, name, backend.member.clientPort);
    side.measuredPid = pid;
    const grpc = await side.connect(port);
    return async (t) => {
      const prefix = `${t.label}/`;
      const size = t.size(5120);
      const first = (await backend.grpc.revision()) + 1;
      await t.time(`${name}: txn of 128 puts`, { size }, () => grpc.fill(prefix, size));
      const calls = t.size(1000);
      await t.time(`${name}: get`, { size: calls }, () =>
        repeat(calls, 20, (i) => grpc.send(kv.range, { key: bytes(keyOf(prefix, i)) })),
      );
      await t.time(`${name}: large range`, { size, units: size * 3 }, () =>
        repeat(3, 1, () => grpc.send(kv.range, prefixRange(prefix))),
      );
      await t.time(`${name}: watch catch-up`, { size }, () => grpc.catchUp(prefix, first, size));
      const connections = t.size(100);
      await t.time(`${name}: connect and get`, { size: connections }, () =>
        repeat(connections, 10, async () => {
          const client = await Grpc.connect(port);
          await client.revision();
          await client.close();
        }),
      );
    };
  },
});

export const proxySuites: readonly Suite[] = [proxySuite("grpc-proxy"), proxySuite("gateway")];
