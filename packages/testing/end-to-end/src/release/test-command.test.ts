import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const script = (name: string): string => join(root, "scripts", name);

test("npm test fails if an argument selects no test", () => {
  for (const args of [["nosuchpackage"], ["base", "packages/base/src/none.test.ts"], ["--nope"]]) {
    const { status, stderr } = spawnSync(process.execPath, [script("test.mjs"), ...args]);
    assert.equal(status, 2, args.join(" "));
    assert.match(String(stderr), /^npm test: .*usage: npm test/s);
  }
});

test("npm test selects the compiled tests for a file, a directory or a package", async () => {
  const { selectTests } = await import(pathToFileURL(script("test-selection.mjs")).href);
  const built = fileURLToPath(import.meta.url);
  const source = "packages/testkit/src/release/test-command.test.ts";
  assert.deepEqual(selectTests(root, [source]).files, [built]);
  for (const target of ["testkit", "packages/testkit/src/release"]) {
    const { files } = selectTests(root, [target, "--unit"]);
    assert.ok(files.includes(built) && files.every((file: string) => !/integration/.test(file)));
  }
});

test("a file without a matching test does not count as a passed test", async () => {
  const { default: countTests } = await import(pathToFileURL(script("test-counter.mjs")).href);
  const passed = (data: object) => ({
    type: "test:pass",
    data: { details: {}, nesting: 0, ...data },
  });
  const events = [
    passed({ name: "/a/b.mjs", file: "/a/b.mjs" }),
    passed({ name: "filtered", skip: "test name does not match pattern" }),
    passed({ name: "needs a peer", skip: "etcd is missing" }),
    passed({ name: "real", file: "/a/b.mjs" }),
  ];
  const { value } = await countTests(events).next();
  assert.deepEqual(JSON.parse(value), { passed: 1, failed: 0, skipped: 1 });
});
