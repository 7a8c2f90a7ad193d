/** Tests token-based discovery, with the token stored in a Kvorum or Go etcd cluster. */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import {
  freePorts,
  kvorumServer,
  referenceServer,
  repositoryRoot,
  TemporaryDirectory,
  withCluster,
} from "@kvorum/testkit";
import { Client, cluster, grpcConnector, kv } from "@kvorum/transport";

const main = join(repositoryRoot, "bin/etcd");
const TOKEN = "a-token";
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function connect(url: string): Client {
  return new Client({ endpoints: [url], connect: grpcConnector({ tls: null }) });
}

for (const program of [kvorumServer(), referenceServer()]) {
  test(`three members bootstrap from a token in ${program?.label ?? "Go etcd"}, and a fourth is rejected`, {
    skip: program === null ? "not on PATH: etcd" : false,
  }, async () => {
    const directory = TemporaryDirectory.create({ name: "discovery" });
    const children: ChildProcess[] = [];
    const start = async (name: string, service: string): Promise<[ChildProcess, string]> => {
      const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
      const child = spawn(process.execPath, [
        main,
        "--name",
        name,
        "--data-dir",
        join(directory.path, name),
        "--discovery-token",
        TOKEN,
        "--discovery-endpoints",
        service,
        "--listen-client-urls",
        client!,
        "--advertise-client-urls",
        client!,
        "--listen-peer-urls",
        peer!,
        "--initial-advertise-peer-urls",
        peer!,
      ]);
      child.stdout.resume();
      children.push(child);
      return [child, client!];
    };
    try {
      await withCluster({ programs: [program!] }, async ({ members: [keeper] }) => {
        const service = keeper!.clientUrl;
        using registry = connect(service);
        const key = bytes(`/_etcd/registry/${TOKEN}/_config/size`);
        await registry.unary(kv.put, { key, value: bytes("3") });
        const urls: string[] = [];
        for (const name of ["a", "b", "c"]) {
          const [child, url] = await start(name, service);
          child.stderr!.resume();
          urls.push(url);
        }
        using client = connect(urls[0]!);
        await client.unary(kv.put, { key: bytes("k"), value: bytes("v") }, { timeoutMs: 60_000 });
        const { members } = await client.unary(cluster.memberList, {});
        assert.equal(members.length, 3);
        const [late] = await start("d", service);
        let log = "";
        late.stderr!.on("data", (chunk: Buffer) => {
          log += chunk.toString();
        });
        const [exitCode] = await once(late, "close");
        assert.equal(exitCode, 1);
        assert.match(log, /failed to bootstrap; discovery token was already used/);
      });
    } finally {
      await Promise.all(
        children.map(async (child) => {
          if (child.exitCode !== null || child.signalCode !== null) return;
          child.kill("SIGKILL");
          await once(child, "exit");
        }),
      );
      directory.remove();
    }
  });
}
