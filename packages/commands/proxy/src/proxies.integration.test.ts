/**
 * Tests the gRPC proxy and the gateway with real clients and real members, including while members
 * are killed.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { Logger } from "@kvorum/telemetry";
import { endInput, findProgram, kvorumServer, withCluster } from "@kvorum/testkit";
import { kv, lease, WatchConnection, watchMethod } from "@kvorum/transport";
import { followEndpoints, initialEndpoints } from "./endpoints/member-endpoints.ts";
import { parseRemote, Remotes } from "./gateway/remotes.ts";
import { TcpGateway } from "./gateway/tcp-gateway.ts";
import { SRV_REFRESH_MS } from "./limits.ts";
import { connect, silentLog as log, startProxy } from "./testing/running-proxy.ts";

const program = kvorumServer();
const skip = program === null ? "the etcd command is not built" : false;
const bytes = utf8ToBytes;
const WATCHERS = 1000;
const STREAMS = 10;

test("a thousand watchers share one watch and miss no events while members are killed", {
  skip,
}, async () => {
  await withCluster({ programs: [program!, program!, program!] }, async (cluster) => {
    const { proxy, port, close } = await startProxy(cluster.members.map((one) => one.clientUrl));
    const clients = Array.from({ length: STREAMS }, () => connect(port));
    const connections = clients.map(
      (client) => new WatchConnection(client, { requireLeader: false, yieldsCreation: true }),
    );
    try {
      const PUTS = 30;
      let createdCount = 0;
      let allCreated = (): void => {};
      const creation = new Promise<void>((resolve) => {
        allCreated = resolve;
      });
      const histories = Array.from({ length: WATCHERS }, async (_, i) => {
        const watch = connections[i % STREAMS]!.watch({ key: bytes("key") });
        const values: string[] = [];
        for await (const { created, events } of watch) {
          if (created && ++createdCount === WATCHERS) allCreated();
          for (const { kv: pair } of events) values.push(Buffer.from(pair!.value!).toString());
          if (values.length >= PUTS) return values.join();
        }
        return `ended after ${values.join()}`;
      });
      await creation;
      assert.equal(proxy.hub.watchersCount, WATCHERS);
      assert.equal(proxy.hub.upstreamCount, 1);
      const expected: string[] = [];
      for (let i = 0; i < PUTS; i++) {
        if (i === 10) await cluster.members[0]!.kill();
        if (i === 20) {
          cluster.members[0]!.launch();
          await cluster.members[0]!.serving();
          await cluster.members[1]!.kill();
        }
        expected.push(String(i));
        // A failed in-flight write may have been applied, so check the value before retrying.
        for (;;) {
          try {
            await clients[0]!.unary(kv.put, { key: bytes("key"), value: bytes(String(i)) });
            break;
          } catch (error) {
            const { kvs } = await clients[0]!.unary(kv.range, { key: bytes("key") });
            if (Buffer.from(kvs[0]!.value).toString() === String(i)) break;
            assert.match(String(error), /Unavailable|timed out|leader/);
          }
        }
      }
      const seen = new Set(await Promise.all(histories));
      assert.deepEqual([...seen], [expected.join()]);
    } finally {
      for (const connection of connections) connection.close();
      for (const client of clients) client.close();
      await close();
    }
  });
});

test("Go's etcdctl works through a namespaced proxy as it does with a member", {
  skip: skip || (findProgram("etcdctl") === null ? "not on PATH: etcdctl" : false),
}, async () => {
  await withCluster({ programs: [program!] }, async ({ members: [member] }) => {
    const { port, close } = await startProxy([member!.clientUrl], {
      namespace: "n/",
      advertiseClientUrl: "proxy.test:1",
    });
    const etcdctl = async (input: string, ...words: readonly string[]): Promise<string> => {
      const child = spawn("etcdctl", ["--endpoints", `127.0.0.1:${port}`, ...words], {
        env: { ...process.env, ETCDCTL_API: "3" },
      });
      endInput(child, input);
      let output = "";
      child.stdout.on("data", (chunk: Buffer) => {
        output += chunk.toString();
      });
      child.stderr.on("data", (chunk: Buffer) => {
        output += chunk.toString();
      });
      await new Promise((resolve) => child.on("close", resolve));
      return output;
    };
    try {
      assert.equal(await etcdctl("", "put", "a", "1"), "OK\n");
      assert.equal(await etcdctl("", "get", "--from-key", ""), "a\n1\n");
      const txn = 'value("a") = "1"\n\nput b 2\nget a\n\n\n';
      assert.equal(await etcdctl(txn, "txn"), "SUCCESS\n\nOK\n\na\n1\n");
      assert.match(
        await etcdctl("", "member", "list"),
        /^0, started, here, , proxy\.test:1, false/,
      );
      assert.equal(await etcdctl("", "lock", "l", "echo", "held"), "held\n");
      const client = await member!.control();
      const { kvs } = await client.invoke<{ kvs: readonly { key: Uint8Array }[] }>("KV/Range", {
        key: Uint8Array.of(0),
        rangeEnd: Uint8Array.of(0),
      });
      const keys = kvs.map(({ key }) => Buffer.from(key).toString());
      assert.deepEqual(keys, ["n/a", "n/b"]);
    } finally {
      await close();
    }
  });
});

test("concurrent renewals of one lease by many clients are coalesced, until it is revoked", {
  skip,
}, async () => {
  await withCluster({ programs: [program!] }, async ({ members: [member] }) => {
    const { port, close } = await startProxy([member!.clientUrl]);
    const client = connect(port);
    try {
      const { ID } = await client.unary(lease.grant, { TTL: 60 });
      const before = await receivedKeepAlives(member!.clientUrl);
      const renewals = await Promise.all(
        Array.from({ length: 50 }, async () => {
          const stream = await client.stream(lease.keepAlive);
          stream.send({ ID });
          for await (const { TTL } of stream) {
            stream.cancel();
            return TTL;
          }
          return 0;
        }),
      );
      assert.deepEqual(new Set(renewals), new Set([60]));
      const sentCount = (await receivedKeepAlives(member!.clientUrl)) - before;
      // On a busy host, some renewals arrive too late to be coalesced with the first renewal.
      assert.ok(sentCount >= 1 && sentCount < 25, `${sentCount} renewals`);

      const stream = await client.stream(lease.keepAlive);
      const responses = stream[Symbol.asyncIterator]();
      stream.send({ ID });
      assert.equal((await responses.next()).value?.TTL, 60);
      await client.unary(lease.revoke, { ID });
      stream.send({ ID });
      assert.equal((await responses.next()).value?.TTL, 0);
    } finally {
      client.close();
      await close();
    }
  });
});

/** Returns the number of messages that the member has received on keep-alive streams. */
async function receivedKeepAlives(url: string): Promise<number> {
  const page = await (await fetch(`${url}/metrics`)).text();
  const line = /^grpc_server_msg_received_total\{[^}]*grpc_method="LeaseKeepAlive"[^}]*\} (\S+)$/m;
  return Number(line.exec(page)?.[1] ?? 0);
}

test("the gateway forwards to any available member", { skip }, async () => {
  await withCluster({ programs: [program!, program!, program!] }, async (cluster) => {
    const remotes = new Remotes(
      cluster.members.map((one) => parseRemote(one.clientUrl)),
      log,
    );
    const gateway = new TcpGateway({
      host: "127.0.0.1",
      port: 0,
      remotes,
      retryDelayMs: 50,
      timers: unreferencedTimers,
      log,
    });
    const port = await gateway.listen();
    const client = connect(port);
    try {
      await client.unary(kv.put, { key: bytes("k"), value: bytes("1") });
      for (const member of cluster.members.slice(1)) {
        await member.kill();
        const { kvs } = await client.unary(kv.range, { key: bytes("k") });
        assert.equal(kvs.length, 1);
        member.launch();
        await member.serving();
      }
      while (remotes.inactive.length > 0) await new Promise((resolve) => setTimeout(resolve, 20));
    } finally {
      client.close();
      gateway.close();
    }
  });
});

/** Returns a logger, and a promise that resolves when it logs an endpoint change. */
function changedEndpoints(): { readonly log: Logger; readonly changed: Promise<void> } {
  let told = (): void => {};
  const changed = new Promise<void>((resolve) => {
    told = resolve;
  });
  const write = (text: string): void => {
    if (text.includes("endpoints changed")) told();
  };
  const sinks = [{ write, flush: () => {}, close: () => {} }];
  return {
    log: Logger.create({ level: "info", format: "json", sinks, clock: systemClock }),
    changed,
  };
}

test("both proxies keep working after all of their initial members are replaced", {
  skip,
}, async () => {
  await withCluster({ programs: [program!] }, async (cluster) => {
    const [old] = cluster.members;
    const viaCluster = changedEndpoints();
    const { port, close } = await startProxy([old!.clientUrl], {
      endpointsSyncIntervalMs: 100,
      log: viaCluster.log,
    });

    const viaDns = changedEndpoints();
    const time = new FakeTime();
    const source = {
      endpoints: [],
      srvDomain: "test",
      srvName: "",
      discoveryCa: null,
      isDiscoveryInsecure: true,
      resolveSrv: async (name: string) => {
        if (name !== "_etcd-client._tcp.test") throw new Error("no such host");
        return cluster.present.map(({ clientUrl }) => {
          const { hostname: host, port: text } = new URL(clientUrl);
          return { host, port: Number(text), priority: 0, weight: 0 };
        });
      },
    };
    const current = await initialEndpoints(source, log);
    const remotes = new Remotes(current.map(parseRemote), log);
    const gateway = new TcpGateway({
      host: "127.0.0.1",
      port: 0,
      remotes,
      retryDelayMs: 50,
      timers: unreferencedTimers,
      log,
    });
    const gatewayPort = await gateway.listen();
    const follower = followEndpoints({
      source,
      current,
      timers: time,
      log: viaDns.log,
      onChange: (endpoints) => remotes.replace(endpoints.map(parseRemote)),
    });

    const [client, gatewayClient] = [connect(port), connect(gatewayPort)];
    const connection = new WatchConnection(client, { requireLeader: false, yieldsCreation: true });
    try {
      const watch = connection.watch({ key: bytes("k") })[Symbol.asyncIterator]();
      assert.ok((await watch.next()).value?.created);
      await gatewayClient.unary(kv.put, { key: bytes("k"), value: bytes("1") });

      const joined = await cluster.addMember(program!);
      await joined.serving();
      await viaCluster.changed;
      await cluster.removeMember(old!);
      await old!.kill();
      await time.advanceSettled(SRV_REFRESH_MS);
      await viaDns.changed;

      await client.unary(kv.put, { key: bytes("k"), value: bytes("2") });
      const { kvs } = await gatewayClient.unary(kv.range, { key: bytes("k") });
      assert.equal(Buffer.from(kvs[0]!.value).toString(), "2");
      const seen: string[] = [];
      while (seen.length < 2) {
        const { value } = await watch.next();
        for (const event of value!.events) seen.push(Buffer.from(event.kv!.value).toString());
      }
      assert.deepEqual(seen, ["1", "2"]);
    } finally {
      connection.close();
      for (const one of [client, gatewayClient]) one.close();
      follower?.stop();
      gateway.close();
      await close();
    }
  });
});

test("a watch continues after the client half-closes its stream", { skip }, async () => {
  await withCluster({ programs: [program!] }, async ({ members: [member] }) => {
    const { port, close } = await startProxy([member!.clientUrl]);
    const client = connect(port);
    try {
      const stream = await client.stream(watchMethod, { timeoutMs: 30_000 });
      stream.send({ createRequest: { key: bytes("key") } });
      stream.halfClose();
      let eventsCount = 0;
      for await (const { created, events } of stream) {
        if (created) await client.unary(kv.put, { key: bytes("key") });
        eventsCount += events.length;
        if (eventsCount > 0) break;
      }
      assert.equal(eventsCount, 1);
    } finally {
      client.close();
      await close();
    }
  });
});
