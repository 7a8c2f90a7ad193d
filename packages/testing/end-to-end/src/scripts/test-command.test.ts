import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { skipWithout, skipWithoutRelease, skipWithoutShared } from "@kvorum/testkit";

const root = fileURLToPath(new URL("../../../../..", import.meta.url));
const script = (name: string): string => join(root, "scripts", name);

test("npm test fails if an argument selects no test", () => {
  for (const args of [
    ["nosuchpackage"],
    ["base", "packages/core/base/src/none.test.ts"],
    ["--nope"],
    ["base", "--omit=base"],
  ]) {
    const { status, stderr } = spawnSync(process.execPath, [script("test.mjs"), ...args]);
    assert.equal(status, 2, args.join(" "));
    assert.match(String(stderr), /^npm test: .*usage: npm test/s);
  }
});

const { lanesOf, selectTests } = await import(pathToFileURL(script("test-selection.mjs")).href);
const selected = (args: string[], changes: string[] = []): string[] =>
  selectTests(args, { listChanges: () => changes.map((path) => join(root, path)) }).files.map(
    (file: string) => relative(join(root, "packages"), file),
  );
const THIS_TEST = "testing/end-to-end/src/scripts/test-command.test.ts";
const SLOW_TEST = "testing/end-to-end/src/cluster/crash.integration.test.ts";
const DRILL = "testing/end-to-end/src/release/arm64.drill.test.ts";

test("npm test selects the tests of a file, a directory or a package", () => {
  assert.deepEqual(selected([`packages/${THIS_TEST}`]), [THIS_TEST]);
  for (const target of ["end-to-end", "testing", "packages/testing/end-to-end/src/scripts"]) {
    const files = selected([target, "--unit"]);
    assert.ok(
      files.includes(THIS_TEST) &&
        files.every((file) => !/\.(smoke|integration|drill)\./.test(file)),
    );
  }
});

test("npm test selects a file by its name in any tier", () => {
  for (const suffix of ["", ".integration.test.ts", ".drill.test.ts"]) {
    assert.deepEqual(selected([`testing/end-to-end/src/release/arm64${suffix}`]), [DRILL]);
  }
});

test("each option adds a tier, and a package excludes its drills", () => {
  const tiers = (...args: string[]) =>
    [THIS_TEST, SLOW_TEST, DRILL].map((file) => selected(args).includes(file));
  assert.deepEqual(tiers(), [true, false, false]);
  assert.deepEqual(tiers("--integration"), [true, true, false]);
  assert.deepEqual(tiers("--all"), [true, true, true]);
  assert.deepEqual(tiers("end-to-end"), [true, true, false]);
  assert.deepEqual(tiers("end-to-end", "--all"), [true, true, true]);
});

test("npm test runs a smoke test of each feature", () => {
  const quick = selected([]);
  const features = readdirSync(join(root, "packages/features"));
  const libraries = ["kit", "key-formats", "registry"];
  for (const name of features.filter((one) => !libraries.includes(one))) {
    const pattern = RegExp(`/${name}\\b.*smoke`);
    assert.ok(
      quick.some((file) => pattern.test(file)),
      name,
    );
  }
});

test("each file runs once, and the compatibility gate runs alone", () => {
  const { files } = selectTests(["--all"], {});
  const { unit, alone, concurrent } = lanesOf(files);
  assert.deepEqual([...unit, ...alone, ...concurrent].sort(), files);
  assert.deepEqual(unit, selectTests(["--unit"], {}).files);
  assert.ok(alone.some((file: string) => file.includes("compatibility/gate.")));
});

test("npm test runs the linters only with --integration, --all or --changed", () => {
  const runsChecks = (...args: string[]) => selectTests(args, { listChanges: () => [] }).runsChecks;
  assert.deepEqual(
    [runsChecks(), runsChecks("--integration"), runsChecks("--all"), runsChecks("--changed")],
    [false, true, true, true],
  );
  assert.deepEqual(
    [runsChecks("--all", "--skip-checks"), runsChecks("--all", "base")],
    [false, false],
  );
});

test("npm test --changed selects the changed packages and their dependents", () => {
  const files = selected(["--changed"], ["packages/features/audit/src/start.ts"]);
  assert.ok(files.includes("features/audit/src/audit.integration.test.ts"));
  assert.ok(files.some((file) => file.startsWith("commands/etcd/")));
  assert.ok(!files.includes(SLOW_TEST) && !files.some((file) => file.startsWith("core/raft/")));
  assert.deepEqual(selected(["--changed"], ["scripts/bundle.mjs"]), selected([]));
  assert.deepEqual(selected(["--changed"]), []);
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
    passed({ name: "needs a peer", skip: "not on PATH: etcd" }),
    passed({ name: "real", file: "/a/b.mjs" }),
  ];
  const { value } = await countTests(events).next();
  assert.deepEqual(JSON.parse(value), {
    passed: 1,
    failed: 0,
    skipped: 1,
    skips: [{ name: "needs a peer", reason: "not on PATH: etcd" }],
  });
});

test("CI accepts only the listed reasons for a skip", async () => {
  const { unexpectedSkips } = await import(pathToFileURL(script("test-skips.mjs")).href);
  const shallowClone = skipWithoutRelease({ version: "0", commit: "0000000" });
  const skips = [
    { name: "slow", reason: "set KVORUM_SLOW_PEERS=1" },
    { name: "golden", reason: skipWithoutShared("absent") },
    { name: "gate", reason: shallowClone },
    { name: "peer", reason: skipWithout("absent") },
    { name: "bare", reason: "true" },
  ];
  const always = [
    "gate (not in the git history: 0000000)",
    "peer (not on PATH: absent)",
    "bare (true)",
  ];
  assert.deepEqual(unexpectedSkips(skips, { hasShared: false }), always);
  assert.deepEqual(unexpectedSkips(skips, { hasShared: true }), [
    "golden (shared files missing: absent)",
    ...always,
  ]);
});
