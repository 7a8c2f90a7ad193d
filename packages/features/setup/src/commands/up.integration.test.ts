import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { repositoryRoot, until } from "@kvorum/base/testing";
import { TemporaryDirectory } from "@kvorum/testkit";

const kvorum = join(repositoryRoot, "bin/kvorum");

test("up runs a local cluster until a signal, and stops the others if a member cannot start", async (t) => {
  using directory = TemporaryDirectory.create({ name: "up" });
  const cwd = directory.path;
  const shell = (script: string) => promisify(execFile)("bash", ["-c", script, kvorum], { cwd });
  // The ports of a local cluster follow from the first one, so these are below the range of freePorts().
  const port = 4000 + 30 * (process.pid % 30);
  await shell(`"$0" init --local a b c --port ${port}`);
  const stops = (name: string) =>
    readFileSync(join(cwd, "cluster", name, "etcd.log"), "utf8").match(/closed etcd server/g)
      ?.length;

  const up = spawn(kvorum, ["up", "cluster"], { cwd, stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(up, "exit");
  t.after(() => up.kill());
  let printed = "";
  up.stdout.on("data", (chunk) => (printed += chunk));
  await until(() => printed.includes("Try:") || up.exitCode !== null);
  assert.match(
    printed,
    RegExp(`^The cluster is ready.*Console: https://127.0.0.1:${port}/console/`, "s"),
  );
  const suggested = /Try: +(.*)/.exec(printed)![1]!.replace("kvorum", '"$0"');
  // One endpoint leads to the others.
  const { stdout } = await shell(
    `${suggested} --command-timeout=1m --dial-timeout=1m`.replace(
      "&& ",
      `&& ETCDCTL_ENDPOINTS=https://127.0.0.1:${port} `,
    ),
  );
  assert.equal(stdout.match(/ healthy +Kvorum/g)?.length, 3, stdout);
  assert.match(stdout, /Certificates: the \w+ certificate of .* expires first, in \d+ days/);
  await assert.rejects(shell('"$0" up'), /a is already running/);
  up.kill("SIGTERM");
  assert.deepEqual(await exited, [0, null]);
  assert.deepEqual(["a", "b", "c"].map(stops), [1, 1, 1]);

  await using taken = createServer().listen(port + 10, "127.0.0.1");
  await once(taken, "listening");
  await assert.rejects(shell('"$0" up'), /b exited with 1\. .*address already in use.*etcd\.log/);
});
