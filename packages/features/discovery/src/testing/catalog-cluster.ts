/** A test cluster and helpers for the catalog commands. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { until } from "@kvorum/base/testing";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { startEtcd, type TestEtcdOptions } from "@kvorum/test-server";
import { runKvorum } from "@kvorum/testkit/features";

export async function startCatalogCluster(t: TestContext, flags: TestEtcdOptions["flags"] = {}) {
  const server = await startEtcd({ flags });
  const etcd = server.client();
  const directory = mkdtempSync(join(tmpdir(), "kvorum-catalog-"));
  const stops: (() => Promise<unknown>)[] = [];
  t.after(async () => {
    await Promise.all(stops.map((stop) => stop()));
    await server.stop();
    rmSync(directory, { recursive: true });
  });
  if (flags["enable-catalog"] === true)
    await until(async () => (await etcd.count({ prefix: "kvorum/catalog/checkers/" })) === 1);
  const wordsOf = (line: string, more: readonly string[]) => [
    ...line.split(" "),
    `--endpoints=${server.url}`,
    "--command-timeout=60s",
    "--dial-timeout=60s",
    ...more,
  ];
  const run = (line: string, ...more: string[]) => runKvorum(wordsOf(line, more));
  return {
    server,
    etcd,
    run,
    /** Returns the output of a command that must succeed. */
    async succeed(line: string, ...more: string[]): Promise<string> {
      const { exit, stdout, stderr } = await run(line, ...more);
      assert.equal(exit, 0, stderr);
      return stdout;
    },
    /** Starts a command that runs until it is interrupted. */
    start(line: string, ...more: string[]) {
      const terminal = new ScriptedTerminal();
      const done = runKvorum(wordsOf(line, more), { terminal });
      const stop = () => {
        terminal.interrupt();
        return done;
      };
      stops.push(stop);
      return { terminal, done, stop };
    },
    file(name: string, content: string | Uint8Array): string {
      writeFileSync(join(directory, name), content);
      return join(directory, name);
    },
    keys: async (prefix: string) => (await etcd.getAll({ prefix })).map(({ key }) => key),
  };
}
