/**
 * Installs the npm package as users do, both from the release tarball and from a git URL. Each
 * installation uses an empty directory outside the checkout and takes all dependencies from the
 * registry. The tests then start a cluster with the installed commands, and compile and run
 * programs that use the libraries from ESM and CommonJS.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { repositoryRoot, skipWithout, TemporaryDirectory, withCluster } from "@kvorum/testkit";
import { commandForm, tourFeatures } from "./feature-tour.ts";
import { npmInstall, REGISTRY_ACCESS, run } from "./user-commands.ts";

/**
 * Package linters, test runners and package managers. Versions are pinned so that a new lint rule
 * cannot break the build.
 */
const TOOLS = [
  "publint@0.3.25",
  "@arethetypeswrong/cli@0.18.5",
  "vitest@4.1.12",
  "jest@30.5.2",
  "pnpm@12.30.1",
  "yarn@1.22.22",
];

/** Long timeouts, because members start slowly on a busy host. */
const WAITING = { ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };

/** A sample application that uses all entry points. */
const PROGRAM = join(repositoryRoot, "packages/testing/end-to-end/testdata/using-kvorum.mts");

let directory: TemporaryDirectory;
before(() => {
  directory = TemporaryDirectory.create({ name: "installed" });
});
after(() => directory.remove());

function emptyProject(name: string): string {
  const folder = join(directory.path, name);
  mkdirSync(folder);
  writeFileSync(join(folder, "package.json"), '{ "private": true }\n');
  return folder;
}

/** Runs `npm install -g` with a private prefix and returns the prefix. */
function npmInstallGlobally(name: string, wanted: string): string {
  const prefix = join(directory.path, name);
  npmInstall(directory.path, "-g", "--prefix", prefix, wanted);
  return prefix;
}

/** Memoizes `make`, so that a shared fixture is built by the first test that uses it. */
function once(make: () => string): () => string {
  let made = "";
  return () => {
    made ||= make();
    return made;
  };
}

/** The release's npm package. */
const tarball = once(() => {
  const release = join(repositoryRoot, "scripts/release/main.mjs");
  return run(process.execPath, [release, "npm", "--out", directory.path], "/").trim();
});

/** A project with only the package installed. */
const plainProject = once(() => {
  const project = emptyProject("from-tarball");
  npmInstall(project, tarball());
  return project;
});

/** A project with the package and TOOLS, which pull in hundreds of packages. */
const projectWithTools = once(() => {
  const project = emptyProject("with-tools");
  // Copying the existing installation is ten times faster than installing again.
  for (const name of ["package.json", "package-lock.json", "node_modules"]) {
    const options = { recursive: true, verbatimSymlinks: true };
    cpSync(join(plainProject(), name), join(project, name), options);
  }
  npmInstall(project, ...TOOLS);
  return project;
});

function commandOf(project: string, name: string): string {
  return join(project, "node_modules/.bin", name);
}

test("publint and attw find no problems in the tarball", () => {
  const project = projectWithTools();
  run(commandOf(project, "publint"), ["run", tarball(), "--strict"], project);
  run(commandOf(project, "attw"), [tarball()], project);
});

test("every feature works in the installed etcd command", () =>
  tourFeatures(commandForm(commandOf(plainProject(), "etcd"))));

test("the tarball installs, runs a cluster and provides typed libraries", async () => {
  const project = plainProject();

  const etcd = { label: "installed", argv: [commandOf(project, "etcd")], isKvorum: true } as const;
  await withCluster({ programs: [etcd, etcd, etcd] }, async ({ members }) => {
    const endpoints = members.map(({ place }) => `127.0.0.1:${place.clientPort}`);
    const etcdctl = (...args: string[]) => {
      const words = ["--endpoints", endpoints.join(), ...args];
      return run(commandOf(project, "etcdctl"), words, project, WAITING);
    };
    assert.equal(etcdctl("put", "greeting", "hello"), "OK\n");
    assert.equal(etcdctl("get", "greeting"), "greeting\nhello\n");
    assert.equal(etcdctl("member", "list").split("started").length, 4);
  });
  assert.match(run("npx", ["kvorum", "etcdutl", "version"], project), /etcdutl version/);

  copyFileSync(PROGRAM, join(project, "esm.mts"));
  copyFileSync(PROGRAM, join(project, "common.cts"));
  const typescript = join(repositoryRoot, "node_modules/typescript/bin/tsc");
  const types = join(repositoryRoot, "node_modules/@types");
  const options = ["--strict", "--module", "nodenext", "--target", "es2023", "--typeRoots", types];
  const libraries = ["--lib", "es2023,esnext.disposable", "--types", "node"];
  run(process.execPath, [typescript, ...options, ...libraries, "esm.mts", "common.cts"], project);
  for (const program of ["esm.mjs", "common.cjs"]) {
    const printed = run(process.execPath, [program], project);
    assert.equal(
      printed,
      "hello number\ntrue\nflag provided but not defined: -no-such-flag\n",
      program,
    );
  }
});

test("npm install -g installs the commands and their man pages", () => {
  const prefix = npmInstallGlobally("global", tarball());
  for (const name of ["etcd", "etcdctl", "etcdutl"]) {
    assert.match(run(join(prefix, "bin", name), ["version"], "/"), /[vV]ersion: /);
    const page = readFileSync(join(prefix, "share/man/man1", `${name}.1`), "utf8");
    assert.match(page, new RegExp(`^\\.TH ${name.toUpperCase()} 1 `));
  }
  assert.match(run(join(prefix, "bin/kvorum"), ["--help"], "/"), /COMMANDS:/);
  assert.match(readFileSync(join(prefix, "share/man/man1/kvorum.1"), "utf8"), /^\.TH KVORUM 1 /);
});

test("the test server works in node:test, vitest and jest", () => {
  const project = projectWithTools();
  cpSync(join(repositoryRoot, "packages/testing/end-to-end/testdata/test-runners"), project, {
    recursive: true,
  });
  assert.match(
    run(process.execPath, ["--test", "--test-reporter=tap", "node/session.test.mjs"], project),
    /^# pass 1$/m,
  );
  const vitest = ["run", "--dir", "vitest"];
  assert.match(run(commandOf(project, "vitest"), vitest, project), /1 passed/);
  run(commandOf(project, "jest"), ["--rootDir", "jest"], project);
});

const clientTarball = once(() => {
  const release = join(repositoryRoot, "scripts/release/main.mjs");
  return run(process.execPath, [release, "client", "--out", directory.path], "/").trim();
});

/** A program that passes a client created by the test server to a recipe from kvorum-client. */
const BOTH_PACKAGES = join(
  repositoryRoot,
  "packages/testing/end-to-end/testdata/both-packages.mts",
);

test("kvorum-client is small, self-contained and can be bundled in both formats", () => {
  const project = emptyProject("client-only");
  npmInstall(project, clientTarball());
  const modules = join(project, "node_modules");
  assert.deepEqual(readdirSync(modules).sort(), [".package-lock.json", "kvorum-client"]);
  let bytes = 0;
  for (const name of readdirSync(modules, { recursive: true, encoding: "utf8" })) {
    const path = join(modules, name);
    if (statSync(path).isFile()) bytes += statSync(path).size;
    if (name.endsWith(".d.ts")) assert.doesNotMatch(readFileSync(path, "utf8"), /@internal/, name);
  }
  // The limit detects server code or a dependency that was bundled by mistake.
  assert.ok(bytes < 1_250_000, `${bytes} bytes`);

  const source =
    'import { Etcd } from "kvorum-client"; new Etcd("127.0.0.1:1").close(); console.log(Etcd.name);';
  writeFileSync(join(project, "main.mjs"), source);
  assert.equal(run(process.execPath, ["main.mjs"], project), "Etcd\n");
  for (const [format, name] of Object.entries({ esm: "out.mjs", cjs: "out.cjs" })) {
    const bundle = join(directory.path, name);
    const options = ["--bundle", "--platform=node", `--format=${format}`, `--outfile=${bundle}`];
    run(commandOf(repositoryRoot, "esbuild"), ["main.mjs", ...options], project);
    assert.match(run(process.execPath, [bundle], "/"), /Etcd\d*\n$/);
  }
});

const BUNDLERS_AND_RUNTIMES = ["webpack@5.114.2", "@vercel/ncc@0.45.0", "bun@1.5.0", "deno@2.9.6"];

const LOCKING_PROGRAM = `import { Etcd, Mutex } from "kvorum-client";
const etcd = new Etcd({ endpoints: process.env.ENDPOINT, timeoutMs: 60000 });
new Mutex(etcd, "lock")
  .run(() => etcd.put("k", process.env.VALUE).then(() => etcd.get("k")))
  .then(console.log)
  .finally(() => etcd.close());
`;

const RECIPES_PROGRAM = join(
  repositoryRoot,
  "packages/testing/end-to-end/testdata/all-recipes.mjs",
);

const WEBPACK_BUILD = `
require("webpack")(
  { mode: "none", target: "node", entry: "./main.mjs", output: { path: process.argv[1] } },
  (error, stats) => { if (error || stats.hasErrors()) throw error ?? new Error(stats.toString()); },
);
`;

test("kvorum-client works when bundled by webpack or ncc, and its recipes run on Node.js, Bun and Deno", async () => {
  const project = emptyProject("other-runtimes");
  npmInstall(project, clientTarball(), ...BUNDLERS_AND_RUNTIMES);
  writeFileSync(join(project, "main.mjs"), LOCKING_PROGRAM);
  copyFileSync(RECIPES_PROGRAM, join(project, "recipes.mjs"));
  // The bundles are written outside the project, so that they cannot use its node_modules.
  const [webpack, ncc] = [join(directory.path, "webpack"), join(directory.path, "ncc")];
  run(process.execPath, ["-e", WEBPACK_BUILD, webpack], project);
  run(commandOf(project, "ncc"), ["build", "main.mjs", "--no-cache", "--out", ncc], project);
  const commands = {
    webpack: [process.execPath, join(webpack, "main.js")],
    ncc: [process.execPath, join(ncc, "index.mjs")],
    node: [process.execPath, "recipes.mjs"],
    bun: [commandOf(project, "bun"), "recipes.mjs"],
    deno: [commandOf(project, "deno"), "run", "--allow-all", "recipes.mjs"],
  };
  const argv = [commandOf(plainProject(), "etcd")] as const;
  await withCluster(
    { programs: [{ label: "installed", argv, isKvorum: true }] },
    async ({ members }) => {
      const ENDPOINT = `127.0.0.1:${members[0]!.place.clientPort}`;
      for (const [VALUE, [program, ...args]] of Object.entries(commands)) {
        const offline = { DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" };
        assert.equal(run(program!, args, project, { ...offline, ENDPOINT, VALUE }), `${VALUE}\n`);
      }
    },
  );
});

for (const manager of ["pnpm", "yarn"]) {
  test(`${manager} installs both packages, and the test server works with kvorum-client`, () => {
    const project = emptyProject(manager);
    const registry = run("npm", ["config", "get", "registry"], project).trim();
    // Use a private cache for yarn, which caches a local tarball by its name and version only.
    const cache = manager === "yarn" ? ["--cache-folder", join(project, ".cache")] : [];
    const args = ["add", "--registry", registry, ...cache, tarball(), clientTarball()];
    run(commandOf(projectWithTools(), manager), args, project, REGISTRY_ACCESS);
    assert.match(
      run(commandOf(project, "etcd"), ["--version"], project),
      /^etcd Version: .*\nGit SHA: /,
    );

    copyFileSync(BOTH_PACKAGES, join(project, "both.mts"));
    copyFileSync(BOTH_PACKAGES, join(project, "both.cts"));
    const typescript = join(repositoryRoot, "node_modules/typescript/bin/tsc");
    const types = ["--typeRoots", join(repositoryRoot, "node_modules/@types"), "--types", "node"];
    const options = ["--strict", "--module", "nodenext", "--lib", "es2023,esnext.disposable"];
    run(process.execPath, [typescript, ...options, ...types, "both.mts", "both.cts"], project);
    for (const program of ["both.mjs", "both.cjs"]) {
      assert.equal(run(process.execPath, [program], project), "true value\n", program);
    }
  });
}

test("without koffi a member still serves, and a flag that needs koffi reports why it fails", async () => {
  const project = emptyProject("without-koffi");
  const modules = join(project, "node_modules");
  cpSync(join(plainProject(), "node_modules"), modules, {
    recursive: true,
    verbatimSymlinks: true,
    filter: (path) => !path.includes("/koffi"),
  });
  const command = commandOf(project, "etcd");
  const etcd = { label: "installed", argv: [command], isKvorum: true } as const;
  await withCluster({ programs: [etcd] }, async ({ members }) => {
    const args = ["--endpoints", `127.0.0.1:${members[0]!.place.clientPort}`, "put", "k", "v"];
    assert.equal(run(commandOf(project, "etcdctl"), args, project, WAITING), "OK\n");
  });
  if (process.platform !== "linux") return;
  const flags = [
    "--memory-mlock",
    "--listen-client-urls=unix://client:1",
    "--advertise-client-urls=unix://client:1",
    "--listen-peer-urls=unix://peer:1",
  ];
  const { status, stderr } = spawnSync(command, flags, {
    cwd: project,
    encoding: "utf8",
    timeout: 60_000,
  });
  assert.equal(status, 1, stderr);
  assert.match(stderr, /the optional package koffi is not available/);
});

const noRepository = existsSync(join(repositoryRoot, ".git"))
  ? false
  : "this is not a Git checkout";
const notRequested = process.env["KVORUM_SLOW_PEERS"] !== "1" && "set KVORUM_SLOW_PEERS=1";
const skipGit = notRequested || skipWithout("git") || noRepository;

test("a git URL installs the same package", { skip: skipGit }, () => {
  // Use a shallow clone, because npm clones the repository three times and does not need the
  // history.
  const repository = join(directory.path, "kvorum.git");
  const shallow = ["--quiet", "--bare", "--depth=1"];
  run("git", ["clone", ...shallow, `file://${repositoryRoot}`, repository], "/");
  const project = emptyProject("from-git");
  npmInstall(project, "--allow-git=all", `git+file://${repository}`);
  const installed = join(project, "node_modules/kvorum");
  assert.match(run(join(installed, "bin/etcd"), ["--version"], project), /^etcd Version: /);
  assert.match(run("npx", ["etcdctl", "version"], project), /^etcdctl version: /);
  const loaded = 'const { Etcd } = require("kvorum"); console.log(Etcd.name)';
  assert.equal(run(process.execPath, ["-e", loaded], project), "Etcd\n");
  assert.ok(!existsSync(join(installed, "packages")), "the package contains source files");
});

test("npm install -g of a git URL prints the command to run instead", () => {
  // Run the script the way npm does in its clone of the repository.
  const { status, stderr } = spawnSync("node", [join(repositoryRoot, "scripts/prepare.mjs")], {
    env: {
      ...process.env,
      npm_command: "install",
      npm_config_global: "true",
      npm_package_name: "kvorum",
      npm_package_version: "1.2.3",
      _PACOTE_NO_PREPARE_: "git+ssh://host/other#1\ngit+ssh://host/kvorum#2",
    },
    encoding: "utf8",
  });
  assert.equal(status, 1);
  const command =
    "npm pack --allow-git=all git+ssh://host/kvorum#2 && npm install -g kvorum-1.2.3.tgz";
  assert.ok(stderr.endsWith(`run instead\n  ${command}\n`), stderr);
});
