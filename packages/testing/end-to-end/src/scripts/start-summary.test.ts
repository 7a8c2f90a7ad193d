import assert from "node:assert/strict";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repositoryRoot, until } from "@kvorum/base/testing";

const { choosesLogging, summarizeLog } = await import(
  pathToFileURL(join(repositoryRoot, "scripts/start-summary.mjs")).href
);

test("npm start shows warnings, and then the console and a command to try", async () => {
  const log = new PassThrough();
  let shown = "";
  summarizeLog(log, (text: string) => (shown += text), "bin/etcdctl");
  for (const line of [
    { level: "info", msg: "starting" },
    { level: "warn", msg: "careful" },
    {
      level: "info",
      msg: "serving client traffic insecurely; this is strongly discouraged!",
      address: "127.0.0.1:2379",
    },
    { level: "info", msg: "ready to serve client requests" },
    { level: "info", msg: "serving the web console", url: "http://localhost:2379/console/" },
  ]) {
    log.write(`${JSON.stringify(line)}\n`);
  }
  await until(() => shown.includes("Try:"));
  assert.deepEqual(shown.split("\n"), [
    '{"level":"warn","msg":"careful"}',
    "",
    "Kvorum is ready at http://127.0.0.1:2379. Press Ctrl-C to stop it.",
    "Console: http://localhost:2379/console/",
    "Try:     bin/etcdctl put greeting hello",
    "",
  ]);
  assert.deepEqual(
    [choosesLogging(["--name=a"], {}), choosesLogging(["--log-level", "info"], {})],
    [false, true],
  );
});
