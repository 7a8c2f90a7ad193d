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
import { repositoryRoot } from "./shared-files.ts";
import { TemporaryDirectory } from "./temporary-directory.ts";

const COMMAND = "etcdctl";
const NOBODY = 65_534;

const built = join(repositoryRoot, "dist", `${COMMAND}.cjs`);
const skip = existsSync(built) ? false : "the commands are not bundled: npm run build";

/** A bundle in a folder of its own, as an installation has it. */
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

  /** The command must say its version, whatever lies in the folder. */
  start(options: { readonly flags?: readonly string[]; readonly uid?: number } = {}): void {
    const { flags = [], ...identity } = options;
    const argv = [...flags, join(this.path, `${COMMAND}.cjs`), "version"];
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, {
      encoding: "utf8",
      cwd: "/",
      ...identity,
    });
    assert.deepEqual({ status, stderr }, { status: 0, stderr: "" });
    assert.match(stdout, /^etcdctl version: /);
  }

  [Symbol.dispose](): void {
    this.#directory.remove();
  }
}

test("a bundle keeps what was compiled at its first start, and uses it", { skip }, () => {
  using installation = new Installation();
  installation.start();
  const [cache, ...others] = installation.caches;
  assert.ok(cache !== undefined && others.length === 0);
  const before = readFileSync(cache);
  installation.start();
  assert.deepEqual(installation.caches, [cache]);
  assert.ok(before.equals(readFileSync(cache)));
});

test("a bundle starts with a cache that is cut off, empty or damaged, and mends it", {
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
    // V8 does not compile to the same bytes each time.
    assert.ok(readFileSync(cache).length > 0.9 * whole.length);
  }
});

test("a cache that V8 refuses is made anew", { skip }, () => {
  using installation = new Installation();
  installation.start();
  const cache = installation.caches[0]!;
  // V8 knows by the length that this is other code.
  const code = join(installation.path, `${COMMAND}.code.cjs`);
  writeFileSync(code, `${readFileSync(code, "latin1")}\n`);
  const refused = readFileSync(cache);
  installation.start();
  assert.deepEqual(installation.caches, [cache]);
  assert.ok(!refused.equals(readFileSync(cache)));
});

test("a bundle keeps a cache for each set of flags, up to a bound", { skip }, () => {
  using installation = new Installation();
  for (let kilobytes = 901; kilobytes <= 910; kilobytes++) {
    installation.start({ flags: [`--stack-size=${kilobytes}`] });
  }
  assert.equal(installation.caches.length, 8);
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

test("a bundle starts for a user who may not write beside it", {
  skip: skip === false && process.getuid?.() !== 0 ? "needs root to become someone else" : skip,
}, () => {
  using installation = new Installation();
  installation.start({ uid: NOBODY });
  assert.deepEqual(installation.caches, []);
  // What root has compiled serves everyone.
  installation.start();
  installation.start({ uid: NOBODY });
  assert.equal(installation.caches.length, 1);
});

const LIBRARY_PROGRAM = `
  require(process.argv[1]).startEtcd().then(async (etcd) => {
    await etcd.stop();
    console.log("served");
  });
`;

test("a library keeps what its first program needed, for those that come after it", {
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

test("stack traces name lines of the sources, also after a part was loaded", { skip }, () => {
  using directory = TemporaryDirectory.create({ name: "places" });
  const file = join(directory.path, "file");
  writeFileSync(file, "");
  const calls = { off: "log.fatal(failure.message", on: 'log.fatal("failed to start proxy"' };
  for (const [proxy, call] of Object.entries(calls)) {
    const argv = [
      ...[join(repositoryRoot, "dist", "etcd.cjs"), "--proxy", proxy, "--data-dir", "data"],
      ...["--listen-client-urls", `unix://${file}/socket`, "--listen-peer-urls", "unix://peer:1"],
      ...[
        "--advertise-client-urls",
        "unix://client:1",
        "--initial-advertise-peer-urls",
        "unix://peer:1",
      ],
      ...["--initial-cluster", "default=unix://peer:1"],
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
