/** Tests every client of the project with a real learner among its endpoints. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import {
  clusterPrograms,
  freePorts,
  HANG_LIMIT_MS,
  PeerProcess,
  repositoryRoot,
  skipWithoutPrograms,
  until,
  withCluster,
} from "@kvorum/testkit";
import { runProgram } from "../tls/run-program.ts";

const bin = (name: string): string => join(repositoryRoot, "bin", name);

/** Each kind of call is made by a new client several times, because it starts at a random endpoint. */
async function useLibrary(endpoints: readonly string[]): Promise<void> {
  const uses: readonly ((etcd: Etcd) => Promise<unknown>)[] = [
    (etcd) => etcd.put("k", "v"),
    async (etcd) => assert.equal(await etcd.get("k"), "v"),
    async (etcd) => {
      const stream = await etcd.raw.watch();
      stream.send({ createRequest: { key: Buffer.from("k") } });
      const first = await stream[Symbol.asyncIterator]().next();
      assert.equal(first.value.created, true);
    },
  ];
  for (const use of uses) {
    for (let i = 0; i < 8; i++) {
      using etcd = new Etcd({ endpoints, timeoutMs: HANG_LIMIT_MS });
      await use(etcd);
    }
  }
}

async function useCommands(endpoints: readonly string[]): Promise<void> {
  const run = async (name: string, ...args: string[]): Promise<string> => {
    const flags = [`--endpoints=${endpoints.join()}`, "--command-timeout=15s"];
    const { code, stdout, stderr } = await runProgram([bin(name), ...args, ...flags]);
    assert.equal(code, 0, `${name} ${args.join(" ")}: ${stderr}`);
    return stdout;
  };
  for (let i = 0; i < 2; i++) {
    await run("etcdctl", "put", "k", "v");
    assert.equal(await run("etcdctl", "get", "k"), "k\nv\n");
    const [, id] = (await run("etcdctl", "lease", "grant", "600")).split(" ");
    await run("etcdctl", "lease", "keep-alive", "--once", id!);
    await run("kvorum", "service", "list");
  }
}

async function useProxy(endpoints: readonly string[]): Promise<void> {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const args = [
    "grpc-proxy",
    "start",
    `--endpoints=${endpoints.join()}`,
    `--listen-addr=${address}`,
  ];
  const proxy = new PeerProcess(bin("etcd"), args);
  try {
    await proxy.eventually(() => fetch(`http://${address}/health`));
    await useLibrary([address]);
  } finally {
    await proxy.stop();
  }
}

for (const kind of ["kvorum", "go", "go-3.7"] as const) {
  test(`clients work with a ${kind} learner among their endpoints`, {
    skip: skipWithoutPrograms([kind]),
  }, async () => {
    const programs = clusterPrograms([kind]);
    await withCluster({ programs }, async (cluster) => {
      const learner = await cluster.addMember(programs[0]!, { isLearner: true });
      await learner.listening();
      const isLearner = async () => (await learner.status(HANG_LIMIT_MS)).isLearner;
      await until(isLearner, { limitMs: HANG_LIMIT_MS, what: "the learner's startup" });
      const endpoints = [learner.clientUrl, cluster.members[0]!.clientUrl];
      await useLibrary(endpoints);
      await useCommands(endpoints);
      await useProxy(endpoints);
    });
  });
}
