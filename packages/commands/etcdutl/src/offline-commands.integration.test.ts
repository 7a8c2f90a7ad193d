import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  appendFileSync,
  chownSync,
  copyFileSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { CapturedTerminal } from "@kvorum/command-kit/testing";
import { type SampleStore, sampleStore } from "@kvorum/offline/testing";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { dataLayout, NodeFileSystem, tryLockForWriting, Wal } from "@kvorum/storage";
import { run } from "./run.ts";

let root: string;
let sample: SampleStore;

before(async () => {
  root = mkdtempSync(join(tmpdir(), "kvorum-etcdutl-"));
  sample = await sampleStore(root);
});
after(() => rmSync(root, { recursive: true, force: true }));

async function etcdutl(
  ...words: readonly string[]
): Promise<{ stdout: string; stderr: string; exitCode: number }> {
  const terminal = new CapturedTerminal();
  const exitCode = await run(words, terminal);
  return { stdout: terminal.stdout, stderr: terminal.stderr, exitCode };
}

/** Runs a command that must succeed and returns its stdout. */
async function printed(...words: readonly string[]): Promise<string> {
  const { stdout, stderr, exitCode } = await etcdutl(...words);
  assert.equal(exitCode, 0, stderr);
  return stdout;
}

/** Runs a command that must fail and returns its last line, without `Error: `. */
async function rejection(exitCode: number, ...words: readonly string[]): Promise<string> {
  const result = await etcdutl(...words);
  assert.equal(result.exitCode, exitCode, `${result.stdout}${result.stderr}`);
  assert.equal(result.stdout, "");
  const at = result.stderr.lastIndexOf("Error: ");
  return result.stderr.slice(at + "Error: ".length, -1);
}

let directoriesCount = 0;
const fresh = (): string => join(root, `target-${++directoriesCount}`);

test("snapshot status counts live keys, in every output format, for both database formats", async () => {
  const text = await printed("snapshot", "status", sample.snapshot);
  assert.match(text, /^[0-9a-f]+, 7, 4, \d+ kB, 3\.7\.0\n$/);
  const json = JSON.parse(await printed("snapshot", "status", sample.snapshot, "-w", "json"));
  assert.deepEqual(Object.keys(json), ["hash", "revision", "totalKey", "totalSize", "version"]);
  assert.equal(json.hash.toString(16), text.split(",")[0]);
  assert.equal(json.totalSize, statSync(sample.snapshot).size - 32);
  const fields = await printed("snapshot", "status", sample.snapshot, "-w", "fields");
  assert.match(fields, /^"Hash" : \d+\n"Revision" : 7\n"Keys" : 4\n"Size" : \d+\n"Version" : 3\.7/);
  assert.match(await printed("snapshot", "status", sample.snapshot, "-w", "table"), /TOTAL KEYS/);
  const own = join(sample.dataDirectory, "member/snap/kvorum.mdb");
  const ofStore = JSON.parse(await printed("snapshot", "status", own, "-w", "json"));
  assert.deepEqual({ ...ofStore, totalSize: 0 }, { ...json, totalSize: 0 });
});

test("snapshot status reports why a file is invalid and the offset of any corruption", async () => {
  const { snapshot } = sample;
  assert.equal(
    await rejection(128, "snapshot", "status"),
    "snapshot status requires exactly one argument",
  );
  assert.equal(
    await rejection(1, "snapshot", "status", join(root, "none"), "-w", "bogus"),
    `stat ${join(root, "none")}: no such file or directory`,
  );
  assert.equal(
    await rejection(4, "snapshot", "status", snapshot, "-w", "bogus"),
    "unsupported output format",
  );
  assert.equal(
    await rejection(4, "snapshot", "status", snapshot, "-w", "protobuf"),
    "protobuf not supported as output format",
  );
  const text = join(root, "text.db");
  writeFileSync(text, "not a database\n".repeat(1000));
  assert.match(await rejection(1, "snapshot", "status", text), /^invalid database: .*text\.db at/);
  const damaged = join(root, "damaged.db");
  const bytes = readFileSync(snapshot);
  bytes.fill(0xff, 2 * 4096 + 16, 2 * 4096 + 24);
  writeFileSync(damaged, bytes);
  assert.match(
    await rejection(1, "snapshot", "status", damaged, "--skip-hash-check"),
    /^(invalid database: |snapshot file integrity check failed\. 1 errors found\.\n).*damaged\.db at offset 8192\)$/,
  );
});

test("hashkv prints the server's hash at any revision and leaves the file unchanged", async () => {
  const before = readFileSync(sample.snapshot);
  const own = join(sample.dataDirectory, "member/snap/kvorum.mdb");
  for (const path of [sample.snapshot, own]) {
    assert.equal(await printed("hashkv", path), `${sample.hash}, 7, -1\n`);
  }
  const older = JSON.parse(await printed("hashkv", sample.snapshot, "--rev", "3", "-w", "json"));
  assert.deepEqual([older.hashRevision, older.compactRevision], [3, -1]);
  assert.notEqual(older.hash, sample.hash);
  assert.deepEqual(readFileSync(sample.snapshot), before);
  assert.equal(
    await rejection(1, "hashkv", sample.snapshot, "--rev", "99"),
    "mvcc: required revision is a future revision",
  );
  assert.match(await rejection(1, "hashkv"), /accepts 1 arg\(s\), received 0/);
  const cut = join(root, "cut.db");
  copyFileSync(sample.snapshot, cut);
  truncateSync(cut, 5000);
  assert.match(await rejection(2, "hashkv", cut), /^invalid database: .*cut\.db at offset/);
});

test("snapshot restore creates a data directory with the same keys", async () => {
  const directory = fresh();
  mkdirSync(directory);
  mkdirSync(join(directory, "lost+found"));
  const { stderr, exitCode } = await etcdutl(
    "snapshot",
    "restore",
    sample.snapshot,
    "--data-dir",
    directory,
  );
  assert.equal(exitCode, 0, stderr);
  assert.match(stderr, /\tadded member\t.*\n.*\trestored snapshot\t/);
  const database = join(directory, "member/snap/db");
  assert.equal(statSync(database).mode & 0o777, 0o600);
  assert.equal(statSync(join(directory, "member")).mode & 0o777, 0o700);
  const segment = join(directory, "member/wal/0000000000000000-0000000000000000.wal");
  assert.equal(statSync(segment).size, 64_000_000);
  assert.ok(statSync(join(directory, "member/snap/0000000000000001-0000000000000001.snap")));
  assert.equal(await printed("hashkv", database), `${sample.hash}, 7, -1\n`);
  assert.equal(
    await rejection(1, "snapshot", "restore", sample.snapshot, "--data-dir", directory),
    `data-dir "${directory}" not empty or could not be read`,
  );
});

test("snapshot restore supports a WAL directory inside the data directory", async () => {
  for (const place of ["wal", "member/log"]) {
    const directory = fresh();
    const words = ["--data-dir", directory, "--wal-dir", join(directory, place)];
    await printed("snapshot", "restore", sample.snapshot, ...words);
    assert.deepEqual(readdirSync(join(directory, place)), [
      "0000000000000000-0000000000000000.wal",
    ]);
    assert.ok(existsSync(join(directory, "member/snap/db")));
    assert.deepEqual(readdirSync(directory), place === "wal" ? ["member", "wal"] : ["member"]);
  }
});

test("snapshot restore bumps the revision and compacts earlier revisions", async () => {
  const directory = fresh();
  const bump = ["--bump-revision", "1000", "--mark-compacted"];
  await printed("snapshot", "restore", sample.snapshot, "--data-dir", directory, ...bump);
  const database = join(directory, "member/snap/db");
  assert.match(await printed("hashkv", database), /^\d+, 1007, 1007\n$/);
  assert.equal(
    await rejection(1, "hashkv", database, "--rev", "7"),
    "mvcc: required revision has been compacted",
  );
  for (const alone of [["--bump-revision", "5"], ["--mark-compacted"]]) {
    assert.equal(
      await rejection(128, "snapshot", "restore", sample.snapshot, ...alone),
      "--mark-compacted required if --revision-bump > 0",
    );
  }
});

test("snapshot restore validates flags, targets and the file in order, with etcd's error messages", async () => {
  const { snapshot } = sample;
  const restore = (...words: string[]): Promise<string> =>
    rejection(1, "snapshot", "restore", ...words);
  const target = ["--data-dir", fresh()];
  assert.equal(
    await rejection(128, "snapshot", "restore"),
    "snapshot restore requires exactly one argument",
  );
  assert.equal(
    await restore(snapshot, ...target, "--initial-advertise-peer-urls", "foo"),
    "URL scheme must be http, https, unix, or unixs: foo",
  );
  assert.equal(
    await restore(snapshot, ...target, "--name", "zz"),
    `couldn't find local name "zz" in the initial cluster configuration`,
  );
  assert.equal(
    await restore(snapshot, ...target, "--initial-advertise-peer-urls", "http://127.0.0.1:1"),
    "--initial-cluster has default=http://localhost:2380 but missing from " +
      "--initial-advertise-peer-urls=http://127.0.0.1:1 " +
      '(resolved urls: "http://127.0.0.1:1" != "http://localhost:2380")',
  );
  assert.equal(await restore(snapshot, ...target, "--wal-dir", root), `wal-dir "${root}" exists`);
  assert.equal(
    await restore(join(root, "none"), ...target),
    `open ${join(root, "none")}: no such file or directory`,
  );
});

test("snapshot restore verifies the checksum unless --skip-hash-check is given", async () => {
  const bare = join(root, "bare.db");
  copyFileSync(sample.snapshot, bare);
  truncateSync(bare, statSync(bare).size - 32);
  const changed = join(root, "changed.db");
  copyFileSync(bare, changed);
  appendFileSync(changed, Buffer.alloc(32, 7));
  for (const [path, message] of [
    [bare, /^snapshot missing hash but --skip-hash-check=false$/],
    [changed, /^expected sha256 \[7( 7){31}\], got \[\d+( \d+){31}\]$/],
  ] as const) {
    const directory = fresh();
    const words = ["snapshot", "restore", path, "--data-dir", directory];
    assert.match(await rejection(1, ...words), message);
    await printed(...words, "--skip-hash-check");
  }
});

test("defrag works on both directory formats, and migrate only on Go etcd's", async () => {
  const restored = fresh();
  await printed("snapshot", "restore", sample.snapshot, "--data-dir", restored);
  for (const [directory, file] of [
    [restored, "db"],
    [sample.dataDirectory, "kvorum.mdb"],
  ] as const) {
    const path = join(directory, "member/snap", file);
    const { stderr, exitCode } = await etcdutl("defrag", "--data-dir", directory);
    assert.equal(exitCode, 0, stderr);
    assert.match(stderr, /\tdefragmenting\t.*\n.*\tfinished defragmenting directory\t/);
    const migrate = (version: string, ...flags: string[]): ReturnType<typeof etcdutl> =>
      etcdutl("migrate", "--data-dir", directory, "--target-version", version, ...flags);
    if (file !== "db") {
      for (const result of [await migrate("3.7"), await migrate("3.5", "--force")]) {
        assert.equal(result.exitCode, 1);
        assert.match(result.stderr, /^Error: no version of Go etcd can read .* hand-back/);
      }
      assert.equal(await printed("hashkv", path), `${sample.hash}, 7, -1\n`);
      continue;
    }
    const version = async (): Promise<string> =>
      JSON.parse(await printed("snapshot", "status", path, "-w", "json")).version;
    assert.equal((await migrate("3.5")).exitCode, 0);
    assert.equal(await version(), "");
    assert.match((await migrate("3.5")).stderr, /storage version up-to-date.*"3\.5"/);
    assert.match((await migrate("3.7")).stderr, /"3\.6\.0"[\s\S]*"3\.7\.0"/);
    assert.equal(await version(), "3.7.0");
    assert.equal(await printed("hashkv", path), `${sample.hash}, 7, -1\n`);
  }
});

test("migrate rejects invalid target versions and WALs that the target cannot read", async () => {
  const data = ["--data-dir", fresh()];
  await printed("snapshot", "restore", sample.snapshot, ...data);
  const log = ["--wal-dir", join(sample.dataDirectory, "member/wal")];
  const migrate = (exitCode: number, version: string): Promise<string> =>
    rejection(exitCode, "migrate", ...data, ...log, "--target-version", version);
  assert.equal(
    await migrate(128, "3.6.0"),
    'wrong target version format, expected "X.Y", got "3.6.0"',
  );
  assert.equal(
    await migrate(128, "a.b"),
    'failed to parse target version: strconv.ParseInt: parsing "a": invalid syntax',
  );
  assert.equal(await migrate(128, "3.4"), 'target version "3.4" not supported. Minimal "3.5"');
  assert.equal(
    await migrate(1, "3.8"),
    'cannot create migration plan: version "3.8.0" is not supported',
  );
  assert.equal(
    await migrate(1, "4.0"),
    "cannot create migration plan: changing major storage version is not supported",
  );
  assert.match(
    await migrate(1, "3.6"),
    /^cannot downgrade storage, WAL contains newer entries, .*\(3\.6\.0\).*\(3\.7\.0\) detected/,
  );
  assert.match(
    await rejection(1, "defrag", "--data-dir", join(root, "none")),
    /^Failed to defragment etcd data\[.*none\] \(stat .*none\/member\/snap\/db: no such file or/,
  );
});

test("a defragmented database remains accessible only to its owner", async () => {
  const dataDirectory = fresh();
  cpSync(sample.dataDirectory, dataDirectory, { recursive: true });
  const main = new URL("./main.ts", import.meta.url).pathname;
  const words = [process.execPath, main, "defrag", "--data-dir", dataDirectory];
  const { status, stderr } = spawnSync("sh", ["-c", 'umask 022; exec "$0" "$@"', ...words], {
    encoding: "utf8",
  });
  assert.equal(status, 0, stderr);
  const { mode } = statSync(join(dataDirectory, "member/snap/kvorum.mdb"));
  assert.equal((mode & 0o777).toString(8), "600");
});

test("commands run as root preserve the ownership of a member's files", {
  skip: process.getuid?.() === 0 ? false : "needs root",
}, async () => {
  const own = fresh();
  cpSync(sample.dataDirectory, own, { recursive: true });
  for (const name of ["kvorum.lock", "snap/kvorum.mdb-lock"]) rmSync(join(own, "member", name));
  const restored = fresh();
  await printed("snapshot", "restore", sample.snapshot, "--data-dir", restored);
  for (const [directory, database] of [
    [own, "kvorum.mdb"],
    [restored, "db"],
  ] as const) {
    const files = (): string[] =>
      readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) =>
        join(directory, name),
      );
    for (const path of files()) chownSync(path, 65_534, 65_533);
    for (const words of [
      ["hashkv", join(directory, "member/snap", database)],
      ["defrag", "--data-dir", directory],
    ]) {
      await printed(...words);
      for (const path of files()) {
        const { uid, gid } = statSync(path);
        assert.deepEqual([uid, gid], [65_534, 65_533], `${path} after ${words[0]}`);
      }
    }
  }
});

const hasFlock = spawnSync("flock", ["--version"]).error === undefined;

test("a database locked by a Go member is not modified", {
  skip: hasFlock ? false : "not on PATH: flock",
}, async () => {
  const directory = fresh();
  await printed("snapshot", "restore", sample.snapshot, "--data-dir", directory);
  const path = join(directory, "member/snap/db");
  const main = new URL("./main.ts", import.meta.url).pathname;
  const words = [process.execPath, main, "defrag", "--data-dir", directory, "--timeout", "100ms"];
  const copy = join(directory, "member/snap/db.tmp.123456");
  writeFileSync(copy, "what the member writes while it is defragmented online");
  // The command runs while `flock` holds the lock, as a member would.
  const { status, stderr } = spawnSync("flock", ["-x", path, ...words], { encoding: "utf8" });
  assert.equal(status, 2, stderr);
  assert.match(stderr, /^Error: failed to open database: timeout/m);
  assert.ok(existsSync(copy));
  await printed("defrag", "--data-dir", directory);
  assert.ok(!existsSync(copy));
});

test("a database is not modified while its WAL is locked", async () => {
  const directory = fresh();
  await printed("snapshot", "restore", sample.snapshot, "--data-dir", directory);
  const name = "0000000000000000-0000000000000000.wal";
  const segment = new NodeFileSystem().open(join(directory, "member/wal", name), "write");
  assert.ok(segment.lock());
  const before = statSync(join(directory, "member/snap/db")).ino;
  assert.match(await rejection(2, "defrag", "--data-dir", directory), /a member is running\)$/);
  assert.equal(statSync(join(directory, "member/snap/db")).ino, before);
  segment.close();
  await printed("defrag", "--data-dir", directory);
});

test("snapshot status and hashkv verify the checksum of a backup", async () => {
  const intact = readFileSync(sample.snapshot);
  const flipped = Buffer.from(intact);
  // Flip a bit in unused space of the first page, which only the checksum covers.
  flipped[1000]! ^= 1;
  const path = join(root, "unverified.db");
  for (const command of [["snapshot", "status"], ["hashkv"]]) {
    for (const content of [flipped, intact.subarray(0, -5)]) {
      writeFileSync(path, content);
      assert.match(
        await rejection(1, ...command, path),
        /integrity check failed.*\n.*unverified\.db/,
      );
      await printed(...command, path, "--skip-hash-check");
    }
    writeFileSync(path, intact.subarray(0, -32));
    await printed(...command, path);
  }
});

test("member/snap/db of a Kvorum member resolves to its store", async () => {
  const path = join(sample.dataDirectory, "member/snap/db");
  const { stdout, stderr } = await etcdutl("hashkv", path);
  assert.equal(stdout, `${sample.hash}, 7, -1\n`);
  assert.match(stderr, /keeps its data in kvorum\.mdb instead of db/);
  await printed("snapshot", "status", path);
  await printed("snapshot", "restore", path, "--skip-hash-check", "--data-dir", fresh());
});

test("offline commands report the path of a corrupt store and do not modify it", async () => {
  const directory = fresh();
  cpSync(sample.dataDirectory, directory, { recursive: true });
  const path = join(directory, "member/snap/kvorum.mdb");
  const content = readFileSync(path);
  const truncated = content.subarray(0, content.length / 2);
  writeFileSync(path, truncated);
  for (const words of [
    ["snapshot", "status", path],
    ["hashkv", path],
    ["defrag", "--data-dir", directory],
    ["migrate", "--data-dir", directory, "--target-version", "3.7"],
    ["hand-back", "--data-dir", directory, "--output-dir", fresh()],
  ]) {
    const { stderr, exitCode } = await etcdutl(...words);
    assert.ok(exitCode !== 0 && stderr.includes("truncated") && stderr.includes(path), stderr);
    assert.ok(readFileSync(path).equals(truncated), words[0]);
  }
});

test("offline commands support a WAL directory that is a symlink to a new volume", async () => {
  const newVolume = (): string => {
    const [volume, link] = [fresh(), fresh()];
    mkdirSync(join(volume, "lost+found"), { recursive: true });
    symlinkSync(volume, link);
    return link;
  };
  const segmentName = "0000000000000000-0000000000000000.wal";
  const log = newVolume();
  const data = ["--data-dir", fresh()];
  await printed("snapshot", "restore", sample.snapshot, ...data, "--wal-dir", log);
  assert.deepEqual(readdirSync(log), [segmentName, "lost+found"]);
  assert.ok(lstatSync(log).isSymbolicLink());

  const migrate = ["migrate", ...data, "--target-version", "3.6"];
  assert.match(await rejection(1, ...migrate), /pass --wal-dir/);
  await printed(...migrate, "--wal-dir", log);
  assert.match(
    (await etcdutl(...migrate)).stderr,
    /\tstorage version up-to-date\t\{"storage-version": "3\.6"\}/,
  );

  const segment = new NodeFileSystem().open(join(log, segmentName), "write");
  assert.ok(segment.lock());
  assert.match(await rejection(2, "defrag", ...data, "--wal-dir", log), /a member is running/);
  segment.close();
  await printed("defrag", ...data, "--wal-dir", log);

  const output = newVolume();
  const source = ["--data-dir", sample.dataDirectory];
  await printed("hand-back", ...source, "--output-dir", fresh(), "--output-wal-dir", output);
  assert.deepEqual(readdirSync(output), [segmentName, "lost+found"]);
});

test("migrate --force logs the same messages as etcd", async () => {
  const data = ["--data-dir", fresh()];
  await printed("snapshot", "restore", sample.snapshot, ...data);
  const { stderr } = await etcdutl("migrate", ...data, "--target-version", "3.8", "--force");
  assert.match(stderr, /\tinfo\t.*\tnormal migrate failed, trying with force\t/);
  assert.match(stderr, /\twarn\t.*\tforcefully set storage version\t\{"storage-version": "3\.8"\}/);
});

test("a member's database is rejected while its WAL has later writes", async () => {
  const dataDirectory = fresh();
  cpSync(sample.dataDirectory, dataDirectory, { recursive: true });
  const fileSystem = new NodeFileSystem();
  const layout = dataLayout(dataDirectory);
  const append = (
    Term: number,
    request: Parameters<typeof etcdserverpb.encodeInternalRaftRequest>[0],
  ) => {
    const snapshot = { index: 0, term: 0 };
    const { wal } = Wal.open({ directory: layout.walDirectory, fileSystem, snapshot });
    const Data = etcdserverpb.encodeInternalRaftRequest({ header: { ID: 7n }, ...request });
    const entry = { Type: raftpb.EntryType.EntryNormal, Term, Index: 9, Data };
    wal.append({ entries: [entry], hardState: null });
    wal.sync();
    wal.close();
  };
  const restore = (path: string) => [
    "snapshot",
    "restore",
    path,
    "--skip-hash-check",
    "--data-dir",
    fresh(),
  ];
  const inspections = [
    ["snapshot", "status", layout.lmdbFile],
    ["hashkv", layout.lmdbFile],
  ];

  append(3, { put: { key: Buffer.from("late") } });
  for (const words of [restore(layout.bboltFile), ...inspections])
    assert.match(
      await rejection(1, ...words),
      /lacks 1 write from the member's WAL.*kvorum recover/,
    );
  await printed("hashkv", layout.lmdbFile, "--rev=2");
  const copy = fresh();
  copyFileSync(layout.lmdbFile, copy);
  await printed(...restore(copy));

  const running = tryLockForWriting(fileSystem, layout)!;
  assert.match(await rejection(1, ...restore(layout.lmdbFile)), /is running.*snapshot save/);
  for (const words of inspections) await printed(...words);
  running.close();

  // A new leader replaces the write with an entry that changes no data.
  append(4, { authenticate: { name: "root" } });
  await printed(...restore(layout.lmdbFile));

  rmSync(layout.walDirectory, { recursive: true });
  assert.match((await etcdutl(...restore(layout.lmdbFile))).stderr, /found no WAL/);
});
