/** The checks of `npm run release -- publish` that precede the build. No test here uploads anything. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { repositoryRoot, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { run } from "./user-commands.ts";

const load = (name: string) =>
  import(pathToFileURL(join(repositoryRoot, "scripts/release/publish", name)).href);
const { parseRelease } = await load("arguments.mjs");
const { readSource } = await load("source.mjs");

const REQUIRED = [
  "--tag=v1.2.3",
  "--repository=https://localhost/owner/name",
  "--npm-registry=http://localhost/",
  "--image-name=localhost/owner/kvorum",
  "--chart-registry=localhost/owner/charts",
];
const parse = (...args: string[]) => parseRelease([...REQUIRED, ...args]);

test("publish has no default destination, and prints a plan by default", () => {
  assert.equal(parse().mode, "plan");
  for (const omitted of REQUIRED) {
    const message = `${omitted.split("=")[0]} is required`;
    assert.throws(() => parseRelease(REQUIRED.filter((one) => one !== omitted)), { message });
  }
});

test("publish rejects invalid arguments", () => {
  for (const [args, error] of [
    ["--tag=1.2.3", /--tag must be/],
    ["--tag=v1.2.3-rc.1", /--tag must be/],
    ["--repository=owner/name", /--repository must be/],
    ["--repository=https://localhost/owner/name.git", /--repository must be/],
    ["--repository=https://localhost:8443/owner/name", /without a port/],
    ["--npm-registry=", /--npm-registry must be/],
    ["--npm-registry=http://user:password@localhost/", /without credentials/],
    ["--image-name=owner/kvorum", /--image-name must be/],
    ["--image-name=localhost/kvorum:1.2.3", /--image-name must be/],
    ["--chart-registry=oci://localhost/charts", /--chart-registry must be/],
    ["--chart-registry=localhost/owner", /the same name/],
    ["--build --apply", /either/],
    ["--apply", /needs --attestation/],
  ] as const) {
    assert.throws(() => parse(...args.split(" ")), error, args);
  }
});

const CHANGELOG = `# Changelog

## 1.2.30

Later.

## 1.2.3

### Fixed

- [A page](docs/a.md#b), [a release](#122) and [a site](https://localhost/c).

## 1.2.2

Earlier.
`;

/** Creates a repository whose only commit has the version 1.2.3 and its tag. */
function taggedCheckout(t: TestContext, changelog = CHANGELOG) {
  const directory = TemporaryDirectory.create({ name: "publish-checks" });
  t.after(() => directory.remove());
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  const git = (line: string) => run("git", [...identity, ...line.split(" ")], directory.path);
  const write = (name: string, text: string) => writeFileSync(join(directory.path, name), text);
  write("package.json", '{ "version": "1.2.3" }');
  write("CHANGELOG.md", changelog);
  for (const line of ["init", "add --all", "commit -m release", "tag -m release v1.2.3"]) git(line);
  return { git, write, read: (...args: string[]) => readSource(directory.path, parse(...args)) };
}

const skip = skipWithout("git");

test("the release notes are the version's section, with absolute links", { skip }, (t) => {
  const tree = "https://localhost/owner/name/blob/v1.2.3";
  assert.equal(
    taggedCheckout(t).read().notes,
    `### Fixed\n\n- [A page](${tree}/docs/a.md#b), [a release](${tree}/CHANGELOG.md#122) and [a site](https://localhost/c).\n`,
  );
});

test("publish rejects a missing or empty changelog section", { skip }, (t) => {
  for (const changelog of ["## 1.2.30\n\nLater.\n", "## 1.2.3\n\n## 1.2.2\n\nEarlier.\n"]) {
    assert.throws(taggedCheckout(t, changelog).read, /no entries under "## 1\.2\.3"/);
  }
});

test("publish rejects a tag of another version or commit", { skip }, (t) => {
  const { git, read } = taggedCheckout(t);
  git("tag v1.2.2");
  assert.throws(() => read("--tag=v1.2.2"), /differs from the version in package\.json/);
  git("commit --allow-empty -m later");
  assert.throws(read, /is not the checked-out commit/);
  git("tag --delete v1.2.3");
  assert.throws(read, /does not exist/);
});

test("publish rejects modified and untracked files", { skip }, (t) => {
  for (const name of ["CHANGELOG.md", "untracked.md"]) {
    const { write, read } = taggedCheckout(t);
    write(name, `${CHANGELOG}\n`);
    assert.throws(read, RegExp(`uncommitted changes:\n.. ${name}`));
  }
});
