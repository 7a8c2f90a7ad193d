/** Tests that each npm script installs the dependencies before it needs them. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import { repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";

const INSTALL_EXIT_CODE = 42;
/** Replaces npm, and stops a script as soon as it installs. */
const FAKE_NPM = `#!/bin/sh
[ "$*" = "run build" ] && exec node scripts/setup.mjs
[ "$1" = ci ] && exit ${INSTALL_EXIT_CODE}
exit 1
`;
/** Without its required arguments, a script prints its usage and installs nothing. */
const ARGUMENTS: Record<string, string> = { mutate: "packages/core/base/src/scheduler.ts" };

test("every npm script reaches npm ci in a checkout without node_modules", (t) => {
  const directory = TemporaryDirectory.create({ name: "fresh-clone" });
  t.after(() => directory.remove());
  const clone = directory.path;
  const filter = (path: string) => !["node_modules", "dist"].includes(basename(path));
  for (const name of ["bin", "packages", "scripts", "site", "package.json", "package-lock.json"]) {
    cpSync(join(repositoryRoot, name), join(clone, name), { recursive: true, filter });
  }
  mkdirSync(join(clone, "tools"));
  writeFileSync(join(clone, "tools", "npm"), FAKE_NPM, { mode: 0o755 });
  const PATH = [join(clone, "tools"), dirname(process.execPath), "/usr/bin", "/bin"].join(
    delimiter,
  );
  const { scripts } = JSON.parse(readFileSync(join(clone, "package.json"), "utf8"));
  for (const [name, command] of Object.entries<string>(scripts)) {
    const { status, stderr } = spawnSync("sh", ["-c", `${command} ${ARGUMENTS[name] ?? ""}`], {
      cwd: clone,
      env: { PATH },
      encoding: "utf8",
    });
    assert.equal(status, INSTALL_EXIT_CODE, `npm run ${name}: ${stderr}`);
  }
});
