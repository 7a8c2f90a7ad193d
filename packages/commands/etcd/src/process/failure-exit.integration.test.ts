import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { TemporaryDirectory } from "@kvorum/testkit";

const module = new URL("./failure-exit.js", import.meta.url).href;

test("a failed process exits with its code while an I/O thread is blocked", {
  skip: process.platform !== "linux" && "needs Linux",
}, (t) => {
  const directory = TemporaryDirectory.create({ name: "exit" });
  t.after(() => directory.remove());
  // Opening a FIFO blocks until it has a writer.
  const fifo = join(directory.path, "fifo");
  execFileSync("mkfifo", [fifo]);
  const script = `
    import { open, promises } from "node:fs";
    import { exitAfterFailure } from ${JSON.stringify(module)};
    open(${JSON.stringify(fifo)}, () => {});
    await promises.stat(".");
    exitAfterFailure(7);`;
  const limit = { timeout: 120_000, killSignal: "SIGKILL" } as const;
  assert.equal(spawnSync(process.execPath, ["--input-type=module", "-e", script], limit).status, 7);
});
