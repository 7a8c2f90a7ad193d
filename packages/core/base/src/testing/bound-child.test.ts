import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { test } from "node:test";

test("boundToThisProcess() makes the kernel kill the child when its parent dies", {
  skip: existsSync("/usr/bin/setpriv") ? false : "no setpriv on this system",
}, async () => {
  const script = `
    import { spawn } from "node:child_process";
    import { boundToThisProcess } from ${JSON.stringify(new URL("./bound-child.js", import.meta.url))};
    const [program, ...words] = boundToThisProcess(["sleep", "600"]);
    console.log(spawn(program, words, { stdio: "ignore" }).pid);
    setInterval(() => {}, 1000);
  `;
  const parent = spawn(process.execPath, ["--input-type=module", "-e", script]);
  const [line] = (await once(parent.stdout, "data")) as [Buffer];
  const isRunning = (): boolean => {
    const status = `/proc/${Number(line.toString())}/stat`;
    // An exited process remains a zombie if nothing reaps it.
    return existsSync(status) && !/\) [ZX] /.test(readFileSync(status, "latin1"));
  };
  assert.ok(isRunning());
  parent.kill("SIGKILL");
  while (isRunning()) await new Promise((resolve) => setImmediate(resolve));
});
