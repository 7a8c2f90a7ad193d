import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repositoryRoot, skipWithout, TemporaryDirectory } from "@kvorum/testkit";

const load = (name: string) => import(pathToFileURL(join(repositoryRoot, "scripts", name)).href);
const { treeKey } = await load("release/tree-key.mjs");
const { releaseChecks } = await load("release/check-list.mjs");
const { runInOrder } = await load("release/check-order.mjs");
const { selectTests } = await load("test-selection.mjs");

const CHECKS = releaseChecks("0");
const stemOf = (file: string) => basename(file).split(".")[0];

test("a release check's key ignores documentation, except the commands that the check runs", {
  skip: skipWithout("git"),
}, () => {
  using directory = TemporaryDirectory.create({ name: "tree-key" });
  const cwd = directory.path;
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@example.com", ...args], {
      cwd,
    });
  const check = { pages: ["README.md"] };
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
    ["packages/a/b/src/own.test.ts", "", [true, true]],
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
  const checks = Object.values<{ args: string[]; always?: boolean }>(others);
  const filesOf = ({ args }: { args: string[] }): string[] =>
    args[0] === "test" ? selectTests(args.slice(2)).files : [];
  const files = checks.flatMap(filesOf);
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

test("explore runs right after lint", () => {
  assert.deepEqual(Object.keys(CHECKS).slice(0, 2), ["lint", "explore"]);
});

test("the seeds of the overlapping faults depend on the key", () => {
  assert.notDeepEqual(CHECKS.overlap.args, releaseChecks("b2").overlap.args);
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
