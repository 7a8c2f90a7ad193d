import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";

test("boundToThisProcess() makes the kernel kill the child when its parent dies", {
  skip: existsSync("/usr/bin/setpriv") ? false : "no setpriv on this system",
}, async () => {
  const script = `
    import { spawn } from "node:child_process";
    import { boundToThisProcess } from ${JSON.stringify(new URL("./bound-child.ts", import.meta.url))};
    const [program, ...words] = boundToThisProcess(["sleep", "600"]);
    console.log(spawn(program, words, { stdio: "ignore" }).pid);
    setInterval(() => {}, 1000);
  `;
  const parent = spawn(process.execPath, ["--input-type=module", "-e", script]);
  const [line] = (await once(parent.stdout, "data")) as [Buffer];
  const status = (): Promise<string> =>
    readFile(`/proc/${Number(line.toString())}/stat`, "latin1").catch(() => "gone");
  // The child is bound only once setpriv has started the program.
  while (!/\(sleep\)|gone/.test(await status())) await setTimeout(5);
  assert.match(await status(), /\(sleep\) [^ZX]/);
  parent.kill("SIGKILL");
  // An exited process remains a zombie if nothing reaps it.
  while (/\) [^ZX] /.test(await status())) await setTimeout(5);
});
