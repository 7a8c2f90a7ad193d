/** A long-lived application with one client and one AbortSignal, and a second client behind the gRPC proxy. */

import assert from "node:assert/strict";
import { connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import {
  Counter,
  Election,
  type Etcd,
  LiveMap,
  LiveValue,
  Mutex,
  Queue,
  ReadWriteLock,
  Schedule,
  Semaphore,
  ServiceRegistry,
  Topic,
} from "@kvorum/library";
import { freePorts, until } from "@kvorum/testkit";
import { connectClient } from "./fixture.ts";
import { compact, succeeds } from "./requests.ts";
import type { Scenario } from "./rounds.ts";

export const library: Scenario = async (fixture) => {
  const { clientUrl } = (await fixture.cluster([["--enable-catalog"]])).members[0]!;
  const [proxyPort] = await freePorts(1);
  fixture.start("etcd", [
    "grpc-proxy",
    "start",
    `--endpoints=${clientUrl}`,
    `--listen-addr=127.0.0.1:${proxyPort}`,
    `--data-dir=${fixture.path("proxy")}`,
  ]);
  fixture.measured.set("client", process.pid);
  const sockets = new Set<Socket>();
  const relayPort = await fixture.listen(
    createServer((socket) => {
      sockets.add(socket);
      pipeline(socket, connect(proxyPort!, "127.0.0.1"), socket, () => sockets.delete(socket));
    }),
  );
  const [etcd, proxied] = [fixture.client(clientUrl), fixture.client(`127.0.0.1:${relayPort}`)];
  await until(() => succeeds(proxied.get("a")));

  const stop = new AbortController();
  const { signal } = stop;
  const leased = { signal, ttlSeconds: 600 };
  const lease = await etcd.lease(600);
  const [queue, topic, registry] = [
    new Queue(etcd, "queue"),
    new Topic(etcd, "topic"),
    new ServiceRegistry(etcd),
  ];
  const map = await LiveMap.open(proxied, { prefix: "k/" }, { signal });
  const leadership = await new Election(etcd, "lead").campaign("a", { lease });
  await new Mutex(proxied, "held").acquire(leased);
  const drain = async <Item>(
    items: AsyncIterable<Item>,
    handle?: (item: Item) => Promise<unknown>,
  ) => {
    for await (const item of items) await handle?.(item);
  };
  const readers = Promise.all([
    drain(map.changes({ signal })),
    drain(etcd.watch({ prefix: "k/" }, { signal })),
    drain(topic.subscribe({ signal })),
    drain(new Election(etcd, "lead").observe({ signal })),
    drain(queue.take(leased), (item) => item.ack()),
  ]);
  fixture.defer(() => {
    stop.abort();
    return readers;
  });

  const holding =
    (acquire: (n: number) => Promise<AsyncDisposable | Disposable>) =>
    async (n: number, collect: () => Promise<void>) => {
      await using _held = await acquire(n);
      await collect();
    };
  const watching = (client: Etcd) => async (n: number, collect: () => Promise<void>) => {
    const { revision } = await client.put(`k/${n}`, "v", { signal });
    for await (const { type } of client.watch(`k/${n}`, { from: revision, signal })) {
      if (type === "delete") break;
      await Promise.all([client.get(`k/${n}`, { signal }), collect()]);
      await client.delete(`k/${n}`, { signal });
    }
  };
  return {
    concurrent: {
      watches: watching(etcd),
      proxiedWatches: watching(proxied),
      leases: holding(() => proxied.lease(600, { signal })),
      locks: holding((n) => new Mutex(etcd, `m${n}`).acquire(leased)),
      sharedLease: holding((n) => new Mutex(etcd, `m${n}`).acquire({ signal, lease })),
      semaphores: holding((n) => new Semaphore(etcd, `s${n}`, { permits: 2 }).acquire(leased)),
      readLocks: holding((n) => new ReadWriteLock(etcd, `r${n}`).read(leased)),
      elections: holding((n) => new Election(etcd, `e${n}`).campaign("a", leased)),
      services: holding((n) =>
        registry.register(`s${n}`, { address: "127.0.0.1:1" }, { ...leased, checks: [] }),
      ),
      liveValues: holding((n) => LiveValue.open(etcd, `v${n}`, { signal })),
      async abandonedLocks(_n, collect) {
        const cancel = new AbortController();
        const waiting = new Mutex(etcd, "held").acquire({ ...leased, signal: cancel.signal });
        await Promise.all([assert.rejects(waiting), collect().then(() => cancel.abort())]);
      },
      async schedules(n, collect) {
        const cancel = new AbortController();
        const schedule = new Schedule(etcd, `schedule/${n}`, { everyMs: 1000 });
        await schedule.run(() => collect().then(() => cancel.abort()), { signal: cancel.signal });
      },
      messages: (n, collect) =>
        Promise.all([
          queue.push(`${n}`, { signal }),
          topic.publish(`${n}`, { signal }),
          leadership.proclaim(`${n}`),
          new Counter(etcd, "counter").add(1, { signal }),
          collect(),
        ]),
      clients: holding(async () => {
        const other = connectClient(clientUrl);
        await other.get("a", { signal });
        return other;
      }),
    },
    serial: {
      async reconnects(_n, collect) {
        for (const socket of sockets) socket.destroy();
        await collect();
        await map.reaches((await etcd.put("k/last", "")).revision);
      },
    },
    async settle() {
      await until(async () => (await queue.size()) === 0);
      await etcd.deleteAll({ prefix: "schedule/" });
      await compact(etcd);
    },
  };
};
