import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repositoryRoot, skipWithout, TemporaryDirectory } from "@kvorum/testkit";

const load = (name: string) => import(pathToFileURL(join(repositoryRoot, "scripts", name)).href);
const { treeKey } = await load("release/tree-key.mjs");
const { releaseChecks } = await load("release/check-list.mjs");
const { isHarness, PROGRAMS } = await load("release/harnesses.mjs");
const { dependenciesOf, readModules } = await load("release/module-graph.mjs");
const { runInOrder } = await load("release/check-order.mjs");
const { selectTests } = await load("test-selection.mjs");

const CHECKS = releaseChecks("0");
const stemOf = (file: string) => basename(file).split(".")[0];

test("a release check's key ignores documentation and tests, except those that it runs", {
  skip: skipWithout("git"),
}, () => {
  using directory = TemporaryDirectory.create({ name: "tree-key" });
  const cwd = directory.path;
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@example.com", ...args], {
      cwd,
    });
  const check = {
    pages: ["README.md"],
    tests: [join(cwd, "packages/a/b/src/own.test.ts")],
    omitted: [join(cwd, "packages/a/b/src/testing/foreign.ts")],
  };
  const commit = (path: string, text: string): string[] => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
    git("add", ".");
    git("commit", "--no-gpg-sign", "--no-verify", "--message=change");
    return [treeKey({}, { cwd }), treeKey(check, { cwd })];
  };
  git("init", "--quiet");
  let keys = commit("README.md", "Run `npm ci` on `abc`.");
  for (const [path, text, changes] of [
    ["README.md", "First run `npm ci` on `def`.", [false, false]],
    ["README.md", "Run `npm install`.", [false, true]],
    ["README.md", "Run `npm install`.\n```sh\nls\n```", [false, true]],
    ["docs/images/chart.svg", "", [false, false]],
    ["packages/testing/bench/results.json", "", [false, false]],
    ["packages/a/b/src/own.test.ts", "", [false, true]],
    ["packages/a/b/src/own.test.ts", "edited", [false, true]],
    ["packages/a/b/src/other.drill.test.ts", "", [false, false]],
    ["packages/a/b/src/testing/fixture.ts", "", [true, true]],
    ["packages/a/b/src/testing/foreign.ts", "", [true, false]],
    ["packages/a/b/testdata/src/input.test.ts", "", [true, true]],
    ["examples/src/lock.test.ts", "", [true, true]],
    ["package-lock.json", "", [true, true]],
    ["packages/features/console/src/shell/logo.svg", "", [true, true]],
    ["docs/examples/lock.sh", "", [true, true]],
    ["docs/examples/lock.sh", "exit", [true, true]],
  ] as const) {
    const previous = keys;
    keys = commit(path, text);
    assert.equal(treeKey(check, { cwd, commit: "HEAD~" }), previous[1]);
    assert.deepEqual(
      keys.map((key, index) => key !== previous[index]),
      changes,
      `${path}: ${text}`,
    );
  }
});

test("the release checks run each test file once, and always those that read the manual", () => {
  // This check repeats files on other seeds.
  const { explore, ...others } = CHECKS;
  assert.deepEqual(explore.args, releaseChecks("b2").explore.args, "failures outlive the key");
  const checks = Object.values<{ args: string[]; always?: boolean; tests?: string[] }>(others);
  const filesOf = ({ args }: { args: string[] }): string[] =>
    args[0] === "test" ? selectTests(args.slice(2)).files : [];
  for (const check of checks) assert.deepEqual(check.tests ?? [], filesOf(check));
  const files = checks.flatMap(({ tests }) => tests ?? []);
  assert.equal(new Set(files).size, files.length);
  const all: string[] = selectTests(["--all"]).files;
  assert.deepEqual(all.filter((file) => !files.includes(file)).map(stemOf), [
    "overlapping-faults",
    "gate",
    "selection",
  ]);
  const repeated = checks
    .filter(({ always }) => always)
    .flatMap(filesOf)
    .map(stemOf);
  for (const stem of ["documents", "manual", "readme", "report"])
    assert.ok(repeated.includes(stem), stem);
});

test("a change to a harness repeats only the checks that load it, and CI", () => {
  const keyed = Object.keys(CHECKS).filter((name) => !CHECKS[name].always);
  const repeated = (path: string): string[] => {
    const file = join(repositoryRoot, "packages", path);
    assert.ok(existsSync(file), file);
    return keyed.filter((name) => CHECKS[name].omitted?.includes(file) !== true);
  };
  const endToEnd = (path: string) => repeated(`testing/end-to-end/src/${path}`);
  assert.deepEqual(endToEnd("virtual-machine/main.ts"), ["ci", "vm"]);
  assert.deepEqual(endToEnd("aging/main.ts"), ["ci", "drills"]);
  assert.deepEqual(endToEnd("fault-matrix/worker/main.ts"), ["ci", "faults"]);
  assert.deepEqual(endToEnd("compatibility/gate.ts"), [
    "ci",
    "compat",
    "capacity",
    "capacity-0.4.0",
  ]);
  assert.ok(endToEnd("cluster/overlapping-faults.ts").includes("overlap"));
  assert.deepEqual(repeated("testing/sim/src/run/seeds-thread.ts"), ["explore", "ci", "soak"]);
  for (const [path, reason] of [
    ["core/raft/src/core.ts", "product code"],
    ["testing/test-server/src/main.ts", "a published package"],
    ["testing/testkit/src/features/test-member.ts", "a script loads it"],
    ["testing/end-to-end/src/v2/main.ts", "no check loads it"],
    ["testing/end-to-end/testdata/all-recipes.mjs", "data"],
  ] as const) {
    assert.deepEqual(repeated(path), keyed, reason);
  }
});

test("a module depends on the programs that it starts by path", () => {
  const file = join(repositoryRoot, "packages/a/b/src/c/run.ts");
  for (const text of [
    'fork(new URL("worker/main.js", import.meta.url))',
    'new Worker(new URL("./worker/main.js", import.meta.url))',
    'join(repositoryRoot, "packages/a/b/dist/c/worker/main.js")',
    'node "$ROOT/packages/a/b/dist/c/worker/main.js" --help',
  ]) {
    assert.deepEqual(dependenciesOf(file, text), [join(dirname(file), "worker/main.ts")], text);
  }
});

test("every harness's main.ts declares its checks in scripts/release/harnesses.mjs", () => {
  const files: string[] = [...readModules().keys()];
  const programs = files.filter((file) => basename(file) === "main.ts" && isHarness(file));
  assert.deepEqual(new Set(PROGRAMS.keys()), new Set(programs));
  const withoutTests = Object.keys(CHECKS).filter((name) => !CHECKS[name].tests && name !== "lint");
  const declared = new Set<string>([...PROGRAMS.values()].flat());
  for (const name of declared) assert.ok(name in CHECKS, `unknown check ${name}`);
  for (const name of withoutTests) assert.ok(declared.has(name), `${name} starts no program`);
});

test("explore runs right after lint", () => {
  assert.deepEqual(Object.keys(CHECKS).slice(0, 2), ["lint", "explore"]);
});

test("the seeds of the overlapping faults depend on the key", () => {
  assert.notDeepEqual(CHECKS.overlap.args, releaseChecks("b2").overlap.args);
});

test("CI replaces only the files that it runs in the same form", () => {
  const checkOf = (name: string) =>
    ["ci", "drills"].find((check) =>
      CHECKS[check].tests.some((file: string) => file.includes(name)),
    );
  assert.equal(checkOf("/wal/wal.test"), "ci");
  assert.equal(checkOf("/stored-releases.integration"), "ci");
  assert.equal(checkOf(".drill.test"), "drills");
  assert.equal(checkOf("/crash-states."), "drills");
  assert.equal(checkOf("/malformed-grpc."), "drills", "a module that it imports has a time limit");
  assert.equal(checkOf("/raft/src/testing/upstream."), "drills", "CI may lack the shared files");
});

test("the virtual machine runs alongside the untimed checks, and everything else runs alone", async () => {
  const running = new Set<string>();
  const overlaps: string[] = [];
  const finished: string[] = [];
  const run = async (name: string) => {
    running.add(name);
    if (running.size > 1) overlaps.push([...running].join(" "));
    for (let i = 0; i < (name === "vm" ? 100 : 1); i++) await new Promise(setImmediate);
    running.delete(name);
    finished.push(name);
  };
  const names = Object.keys(CHECKS);
  await runInOrder(CHECKS, names, { prepare: () => run("build"), run });
  assert.deepEqual(overlaps, ["vm soak", "vm install"]);
  assert.deepEqual(finished.sort(), [...names, "build"].sort());
});
