import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { repositoryRoot, skipWithout } from "@kvorum/testkit";

const run = promisify(execFile);
const MAIN = join(repositoryRoot, "packages/testing/end-to-end/src/aging/main.ts");
const skip = process.platform === "linux" ? skipWithout("openssl") : "needs Linux";

test("repeated activities retain no objects", { skip }, async (t) => {
  const running = run(process.execPath, [MAIN], { signal: t.signal });
  running.child.stdout!.on("data", (lines: string) => t.diagnostic(lines.trim()));
  await running;
});
