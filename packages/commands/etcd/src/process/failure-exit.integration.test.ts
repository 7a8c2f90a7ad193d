import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { HANG_LIMIT_MS, SystemCallFaults, skipWithout, TemporaryDirectory } from "@kvorum/testkit";

const module = new URL("./failure-exit.ts", import.meta.url).href;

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

test("a failed process closes its connections even if it cannot finish exiting", {
  skip: skipWithout("strace"),
}, async (t) => {
  const script = `
    import { createServer } from "node:net";
    import { exitAfterFailure } from ${JSON.stringify(module)};
    const server = createServer(() => exitAfterFailure(1));
    server.listen(0, "127.0.0.1", () => console.log(String(server.address().port)));`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", script]);
  t.after(() => child.kill("SIGKILL"));
  const [port] = await once(child.stdout, "data");
  await using _hang = await SystemCallFaults.attach(child.pid!, {
    calls: "exit_group",
    effect: "delay_enter=3600s",
  });
  const socket = connect(Number(port), "127.0.0.1").resume();
  await once(socket, "close", { signal: AbortSignal.timeout(HANG_LIMIT_MS) });
  assert.equal(child.exitCode, null);
});
