import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { repositoryRoot, skipWithout } from "@kvorum/testkit";
import { REGISTRY_ACCESS } from "../release/user-commands.ts";

const run = promisify(execFile);
const MAIN = join(repositoryRoot, "packages/testing/end-to-end/dist/aging/main.js");
const skip = process.platform === "linux" ? skipWithout("openssl") : "needs Linux";

test("repeated activities retain no objects", { skip, concurrency: true }, async (t) => {
  await Promise.all(
    ["oldest", "release"].map((version) =>
      t.test(`on the ${version} Node.js`, async (inner) => {
        const runtime = await run(
          process.execPath,
          [join(repositoryRoot, "scripts/node-runtimes.mjs"), version],
          { env: { ...process.env, ...REGISTRY_ACCESS } },
        );
        const running = run(join(runtime.stdout.trim(), "node"), [MAIN], { signal: inner.signal });
        running.child.stdout!.on("data", (lines: string) => inner.diagnostic(lines.trim()));
        await running;
      }),
    ),
  );
});
