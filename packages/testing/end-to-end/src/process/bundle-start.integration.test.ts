import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";

const COMMAND = "etcdctl";
const AS_NOBODY = { setup: "process.setuid(65534)" };

const built = join(repositoryRoot, "dist", `${COMMAND}.cjs`);
const skip = existsSync(built) ? false : "the commands are not bundled: npm run build";

/** A copy of the bundle in a dedicated directory, as in an installation. */
class Installation {
  readonly #directory = TemporaryDirectory.create({ name: "bundle" });

  constructor() {
    for (const end of ["cjs", "code.cjs", "code.lines"]) {
      const name = `${COMMAND}.${end}`;
      copyFileSync(join(repositoryRoot, "dist", name), join(this.path, name));
    }
    chmodSync(this.path, 0o755);
  }

  get path(): string {
    return this.#directory.path;
  }

  get caches(): string[] {
    return readdirSync(this.path)
      .filter((name) => name.includes(".cache"))
      .map((name) => join(this.path, name));
  }

  /**
   * Runs the command and asserts that it prints its version, whatever the state of the cache files.
   * `setup` is code that the process runs first.
   */
  start({ flags = [], setup = "" }: { flags?: readonly string[]; setup?: string } = {}): void {
    const preload = join(this.path, "setup.cjs");
    writeFileSync(preload, setup);
    const argv = [...flags, "--require", preload, join(this.path, `${COMMAND}.cjs`), "version"];
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, {
      encoding: "utf8",
      cwd: "/",
    });
    assert.deepEqual({ status, stderr }, { status: 0, stderr: "" });
    assert.match(stdout, /^etcdctl version: /);
  }

  [Symbol.dispose](): void {
    this.#directory.remove();
  }
}

test("a bundle writes a code cache on its first run and reuses it", { skip }, () => {
  using installation = new Installation();
  installation.start();
  const [cache, ...others] = installation.caches;
  assert.ok(cache !== undefined && others.length === 0);
  const before = readFileSync(cache);
  installation.start();
  assert.deepEqual(installation.caches, [cache]);
  assert.ok(before.equals(readFileSync(cache)));
});

test("a bundle starts with a truncated, empty or corrupt cache and rebuilds it", {
  skip,
}, () => {
  using installation = new Installation();
  installation.start();
  const cache = installation.caches[0]!;
  const whole = readFileSync(cache);
  const damages: readonly (() => void)[] = [
    () => truncateSync(cache, whole.length >> 1),
    () => truncateSync(cache, 0),
    () => writeFileSync(cache, Buffer.alloc(whole.length)),
    () => writeFileSync(cache, Buffer.from(whole).fill(0x55, 400_000, 400_100)),
  ];
  for (const damage of damages) {
    damage();
    installation.start();
    assert.deepEqual(installation.caches, [cache]);
    // V8's compiled output is not deterministic.
    assert.ok(readFileSync(cache).length > 0.9 * whole.length);
  }
});

test("a cache that V8 rejects is rebuilt", { skip }, () => {
  using installation = new Installation();
  installation.start();
  const cache = installation.caches[0]!;
  // V8 detects changed source code by its length.
  const code = join(installation.path, `${COMMAND}.code.cjs`);
  writeFileSync(code, `${readFileSync(code, "latin1")}\n`);
  const rejected = readFileSync(cache);
  installation.start();
  assert.deepEqual(installation.caches, [cache]);
  assert.ok(!rejected.equals(readFileSync(cache)));
});

test("a bundle keeps one cache per set of flags, up to a limit", { skip }, () => {
  using installation = new Installation();
  for (let kilobytes = 901; kilobytes <= 910; kilobytes++) {
    installation.start({ flags: [`--stack-size=${kilobytes}`] });
  }
  assert.equal(installation.caches.length, 8);
});

test("another Node.js release with the same V8 version does not share the cache", { skip }, () => {
  using installation = new Installation();
  installation.start();
  installation.start({ setup: 'Object.defineProperty(process, "version", { value: "v99.0.0" })' });
  assert.equal(installation.caches.length, 2);
});

test("a newer build drops the caches of the older one", { skip }, () => {
  using installation = new Installation();
  installation.start();
  const [older] = installation.caches;
  const code = join(installation.path, `${COMMAND}.code.cjs`);
  writeFileSync(code, readFileSync(code, "latin1").replace(/\/\/ build \w+/, "// build abc"));
  installation.start();
  assert.equal(installation.caches.length, 1);
  assert.notEqual(installation.caches[0], older);
});

test("a bundle starts for a user without write access to its directory", {
  skip: skip === false && process.getuid?.() !== 0 ? "needs root to become someone else" : skip,
}, () => {
  using installation = new Installation();
  installation.start(AS_NOBODY);
  assert.deepEqual(installation.caches, []);
  // Other users can use a cache written by root.
  installation.start();
  installation.start(AS_NOBODY);
  assert.equal(installation.caches.length, 1);
});

const LIBRARY_PROGRAM = `
  require(process.argv[1]).startEtcd().then(async (etcd) => {
    await etcd.stop();
    console.log("served");
  });
`;

test("a library caches the code that its first application used and reuses it later", {
  skip,
}, () => {
  using directory = TemporaryDirectory.create({ name: "library" });
  const { path } = directory;
  for (const name of ["testing.cjs", "testing.code.cjs", "client.cjs"]) {
    copyFileSync(join(repositoryRoot, "dist", name), join(path, name));
  }
  symlinkSync(join(repositoryRoot, "node_modules"), join(path, "node_modules"));
  const run = (): void => {
    const argv = ["-e", LIBRARY_PROGRAM, join(path, "testing.cjs")];
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, { encoding: "utf8" });
    assert.deepEqual({ status, stdout, stderr }, { status: 0, stdout: "served\n", stderr: "" });
  };
  const caches = (): string[] => readdirSync(path).filter((name) => name.includes(".cache"));
  run();
  const [cache, ...others] = caches();
  assert.ok(cache !== undefined && others.length === 0);
  const before = readFileSync(join(path, cache));
  run();
  assert.deepEqual(caches(), [cache]);
  assert.ok(before.equals(readFileSync(join(path, cache))));
});

test("stack traces point to source lines, even after a lazy load", { skip }, () => {
  using directory = TemporaryDirectory.create({ name: "places" });
  const file = join(directory.path, "file");
  writeFileSync(file, "");
  const calls = { off: "log.fatal(failure.message", on: 'log.fatal("failed to start proxy"' };
  for (const [proxy, call] of Object.entries(calls)) {
    const argv = [
      join(repositoryRoot, "dist", "etcd.cjs"),
      "--proxy",
      proxy,
      "--data-dir",
      "data",
      "--listen-client-urls",
      `unix://${file}/socket`,
      "--listen-peer-urls",
      "unix://peer:1",

      "--advertise-client-urls",
      "unix://client:1",
      "--initial-advertise-peer-urls",
      "unix://peer:1",
      "--initial-cluster",
      "default=unix://peer:1",
    ];
    const { stderr } = spawnSync(process.execPath, argv, {
      encoding: "utf8",
      cwd: directory.path,
      timeout: 60_000,
    });
    const place = /"stacktrace":"\w+ \((packages\/[^:]+):(\d+)\)/.exec(stderr);
    assert.ok(place !== null, stderr);
    const lines = readFileSync(join(repositoryRoot, place[1]!), "utf8").split("\n");
    assert.ok(lines[Number(place[2]) - 1]!.includes(call), stderr);
  }
});
