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
const { selectTests } = await load("test-selection.mjs");

test("a release check's key ignores documentation, except the commands that it runs", {
  skip: skipWithout("git"),
}, () => {
  using directory = TemporaryDirectory.create({ name: "tree-key" });
  const cwd = directory.path;
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@example.com", ...args], {
      cwd,
    });
  const commit = (path: string, text: string): string[] => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
    git("add", ".");
    git("commit", "--no-gpg-sign", "--no-verify", "--message=change");
    return [treeKey([], cwd), treeKey(["README.md"], cwd)];
  };
  git("init", "--quiet");
  let keys = commit("README.md", "Run `npm ci` on `abc`.");
  for (const [path, text, changes] of [
    ["README.md", "First run `npm ci` on `def`.", [false, false]],
    ["README.md", "Run `npm install`.", [false, true]],
    ["README.md", "Run `npm install`.\n```sh\nls\n```", [false, true]],
    ["docs/images/chart.svg", "", [false, false]],
    ["packages/testing/bench/results.json", "", [false, false]],
    ["package-lock.json", "", [true, true]],
    ["packages/features/console/src/shell/logo.svg", "", [true, true]],
    ["docs/examples/lock.sh", "", [true, true]],
    ["docs/examples/lock.sh", "exit", [true, true]],
  ] as const) {
    const previous = keys;
    keys = commit(path, text);
    assert.deepEqual(
      keys.map((key, index) => key !== previous[index]),
      changes,
      `${path}: ${text}`,
    );
  }
});

test("the release checks run each test file once, and always those that read the manual", () => {
  const checks = Object.values<{ args: string[]; always?: boolean }>(releaseChecks("0"));
  const filesOf = ({ args }: { args: string[] }): string[] =>
    args[0] === "test" ? selectTests(args.slice(2)).files : [];
  const files = checks.flatMap(filesOf);
  assert.equal(new Set(files).size, files.length);
  const all: string[] = selectTests(["--all"]).files;
  const stemOf = (file: string) => basename(file).split(".")[0];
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

test("the seeds of the overlapping faults depend on the key", () => {
  assert.notDeepEqual(releaseChecks("a1").overlap.args, releaseChecks("b2").overlap.args);
});
