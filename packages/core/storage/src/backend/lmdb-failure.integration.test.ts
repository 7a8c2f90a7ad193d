/**
 * Tests LMDB with errors injected into the system calls of a real process, and with a corrupt file.
 */

import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import * as os from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { CorruptionError, utf8ToBytes } from "@kvorum/base";
import { StorageError } from "../errors.ts";
import { NodeFileSystem } from "../node-file-system.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { LMDB_FILE } from "./lmdb-store-files.ts";

const directories: string[] = [];
after(() => {
  for (const directory of directories) fs.rmSync(directory, { recursive: true, force: true });
});

function freshDirectory(): string {
  const directory = fs.mkdtempSync(join(os.tmpdir(), "kvorum-failure-"));
  directories.push(directory);
  return directory;
}

const frozenTimers = {
  after: () => ({ cancel: () => {} }),
  soon: () => ({ cancel: () => {} }),
};

function open(directory: string, failures: Error[] = []): LmdbBackend {
  return LmdbBackend.open({
    directory,
    timers: frozenTimers,
    onFailure: (error) => failures.push(error),
  });
}

interface ChildEvent {
  readonly event: string;
  readonly code?: string;
  readonly text?: string;
  readonly durable?: number;
  readonly rejected?: string;
}

/** A child process whose JSON output lines are collected as events that a test can wait for. */
class Child {
  readonly events: ChildEvent[] = [];
  readonly process: ChildProcess;
  readonly ended: Promise<void>;
  #text = "";
  #waiting: (() => void)[] = [];

  constructor(directory: string, commitTimeoutMs: number, launcher: readonly string[] = []) {
    const script = fileURLToPath(new URL("../testing/lmdb-failure-child.ts", import.meta.url));
    const [program, ...args] = [...launcher, process.execPath];
    this.process = spawn(program!, [...args, script, directory, String(commitTimeoutMs)], {
      stdio: ["pipe", "pipe", "ignore"],
    });
    this.process.stdout!.on("data", (chunk: Buffer) => {
      const lines = (this.#text + chunk.toString()).split("\n");
      this.#text = lines.pop()!;
      for (const line of lines) this.events.push(JSON.parse(line) as ChildEvent);
      for (const wake of this.#waiting.splice(0)) wake();
    });
    this.ended = new Promise((resolve) => this.process.once("close", () => resolve()));
  }

  async first(event: string): Promise<ChildEvent> {
    for (;;) {
      const found = this.events.find((item) => item.event === event);
      if (found !== undefined) return found;
      assert.equal(this.process.exitCode, null, `the child ended: ${JSON.stringify(this.events)}`);
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }
}

/** Attaches strace to inject `fault`. Returns false if the system does not allow tracing. */
async function inject(child: Child, fault: string): Promise<boolean> {
  const strace = spawn(
    "strace",
    ["-f", "-qq", "-p", String(child.process.pid), "-o", "/dev/null"].concat(
      ["-e", `trace=${fault.split(":")[0]!}`],
      ["-e", `inject=${fault}`],
    ),
    { stdio: ["ignore", "ignore", "pipe"] },
  );
  let complaint = "";
  strace.stderr.on("data", (chunk: Buffer) => (complaint += chunk.toString()));
  const status = (): string => fs.readFileSync(`/proc/${child.process.pid}/status`, "utf8");
  const isTraced = (): boolean => !/^TracerPid:\s+0$/m.test(status());
  const tasks = `/proc/${child.process.pid}/task`;
  for (;;) {
    if (strace.exitCode !== null) {
      assert.match(complaint, /not permitted|ptrace/);
      return false;
    }
    // Wait until every thread is traced, because LMDB writes on a thread pool thread.
    const allTraced = fs
      .readdirSync(tasks)
      .every(
        (task) => !/^TracerPid:\s+0$/m.test(fs.readFileSync(`${tasks}/${task}/status`, "utf8")),
      );
    if (isTraced() && allTraced) return true;
    await new Promise((resolve) => setImmediate(resolve));
  }
}

const hasStrace = spawnSync("strace", ["-V"]).status === 0;

for (const { fault, code, timeoutMs } of [
  { fault: "fdatasync:error=EIO:when=1+", code: "engine-failed", timeoutMs: 30_000 },
  { fault: "fdatasync:error=EIO:when=2", code: "engine-failed", timeoutMs: 30_000 },
  { fault: "pwrite64:error=ENOSPC:when=3+", code: "engine-failed", timeoutMs: 30_000 },
  { fault: "fdatasync:delay_enter=4000000:when=2", code: "commit-stalled", timeoutMs: 500 },
]) {
  test(`LmdbBackend fails once and reports no further commit as durable after ${fault}`, {
    skip: hasStrace ? false : "not on PATH: strace",
  }, async (context) => {
    const directory = freshDirectory();
    const child = new Child(directory, timeoutMs);
    await child.first("open");
    if (!(await inject(child, fault))) {
      child.process.kill("SIGKILL");
      context.skip("this system does not allow to trace a process");
      return;
    }
    child.process.stdin!.write("go\n");
    const end = await child.first("end");
    await child.ended;
    const failures = child.events.filter(({ event }) => event === "failure");
    assert.deepEqual(
      failures.map((event) => event.code),
      [code],
    );
    assert.equal(end.rejected, "closed");
    assert.deepEqual(
      child.events.filter(({ event }) => event === "escaped"),
      [],
    );
    assert.ok(fs.existsSync(join(directory, `${LMDB_FILE}.suspect`)));
    // Durable data survives the restart. Startup first rewrites the file that was marked as
    // suspect.
    const backend = open(directory);
    assert.ok(!fs.existsSync(join(directory, `${LMDB_FILE}.suspect`)));
    assert.ok(backend.durableAppliedIndex >= end.durable!);
    for (let i = 1; i <= backend.durableAppliedIndex; i++) {
      assert.deepEqual(
        Uint8Array.from(backend.getRevision(i + 1, 0)!),
        new Uint8Array(3000).fill(i),
      );
    }
    await backend.close();
  });
}

/**
 * Returns a command prefix that mounts a 160 kB tmpfs on `directory`. The mount is visible only to
 * the prefixed command.
 */
function smallDisk(directory: string): readonly string[] {
  const script = 'mount -t tmpfs -o size=160k tmpfs "$0" && exec "$@"';
  return ["unshare", "--mount", "sh", "-c", script, directory];
}
const mayMount = spawnSync(smallDisk("/mnt")[0]!, [...smallDisk("/mnt").slice(1), "true"]);

test("LmdbBackend reports a full disk with the file's path", {
  skip: mayMount.status === 0 ? false : "this system does not allow to mount a small disk",
}, async () => {
  const directory = freshDirectory();
  const child = new Child(directory, 30_000, smallDisk(directory));
  child.process.stdin!.write("go\n");
  const { text } = await child.first("failure");
  await child.ended;
  assert.equal(text, `cannot commit to ${directory}/${LMDB_FILE}: no space left on device`);
});

test("LmdbBackend detects a flipped bit in a value on every read path", async () => {
  const directory = freshDirectory();
  let backend = open(directory);
  const marker = new Uint8Array(200).fill(0xa7);
  for (let main = 2; main < 40; main++) {
    backend.putRevision(main, 0, false, main === 20 ? marker : new Uint8Array(150).fill(main));
  }
  await backend.close();
  const path = join(directory, LMDB_FILE);
  const bytes = fs.readFileSync(path);
  const at = bytes.lastIndexOf(Buffer.from(marker));
  assert.ok(at > 0);
  bytes[at + 77]! ^= 0x10;
  fs.writeFileSync(path, bytes);
  const failures: Error[] = [];
  backend = open(directory, failures);
  assert.ok(backend.getRevision(19, 0));
  const isCorruption = (error: unknown): boolean =>
    error instanceof CorruptionError &&
    error.file === path &&
    /bucket key, key 0x00000000000000145f0000000000000000/.test(error.message);
  assert.throws(() => backend.getRevision(20, 0), isCorruption);
  let visits = 0;
  assert.throws(
    () => backend.scan("key", { start: new Uint8Array(0), end: null }, () => ++visits > 0),
    isCorruption,
  );
  assert.equal(visits, 18);
  const view = backend.openView();
  assert.throws(
    () => view.scan("key", { start: new Uint8Array(0), end: null }, () => true),
    isCorruption,
  );
  view.close();
  assert.deepEqual(failures, []);
  await backend.close();
});

test("LmdbBackend.open() rejects a store with a corrupt applied index", async () => {
  const directory = freshDirectory();
  const backend = open(directory);
  backend.setApplied({ index: 0x0102_0304, term: 1, confState: null });
  await backend.close();
  const path = join(directory, LMDB_FILE);
  const bytes = fs.readFileSync(path);
  const at = bytes.lastIndexOf(Buffer.from([0, 0, 0, 0, 1, 2, 3, 4]));
  bytes[at + 7]! ^= 1;
  fs.writeFileSync(path, bytes);
  assert.throws(() => open(directory), CorruptionError);
});

test("LmdbBackend.open() rejects invalid and truncated files", async () => {
  const directory = freshDirectory();
  const path = join(directory, LMDB_FILE);
  const contents = [
    Buffer.alloc(100_000, "no store at all "),
    Buffer.alloc(100_000),
    Buffer.alloc(1, 7),
    Buffer.alloc(4096, 1),
  ];
  for (const content of contents) {
    fs.writeFileSync(path, content);
    assert.throws(
      () => open(directory),
      (error: unknown) => error instanceof CorruptionError && error.file === path,
    );
  }
  fs.writeFileSync(path, "");
  const backend = open(directory);
  for (let main = 2; main < 20_000; main++) {
    backend.putRevision(main, 0, false, new Uint8Array(100).fill(main));
  }
  await backend.close();
  const whole = fs.readFileSync(path);
  fs.writeFileSync(path, whole.subarray(0, whole.length / 4));
  assert.throws(() => open(directory), /bytes instead of/);
});

test("a reader process that was killed does not make the store grow", async () => {
  const directory = freshDirectory();
  const backend = open(directory);
  const write = (): Promise<void> =>
    new Promise((resolve, reject) => {
      backend.put("kvorum", utf8ToBytes("large"), new Uint8Array(100_000));
      backend.flush((error) => (error === null ? resolve() : reject(error)));
    });
  for (let i = 0; i < 5; i++) await write();
  const before = backend.sizeBytes;
  const script = fileURLToPath(new URL("../testing/lmdb-reader-child.ts", import.meta.url));
  const child = spawnSync(process.execPath, [script, directory], { encoding: "utf8" });
  assert.deepEqual([child.stdout.trim(), child.signal], ["read 1", "SIGKILL"]);
  for (let i = 0; i < 30; i++) await write();
  const after = backend.sizeBytes;
  assert.ok(after < before + 1_000_000, `${before} bytes became ${after}`);
  await backend.close();
});

test("LmdbBackend detects a record stored under the wrong key or in the wrong bucket", async () => {
  const { LmdbEngine } = await import("./lmdb-engine.ts");
  const { Batch } = await import("./batch.ts");
  for (const [bucket, key, value] of [
    ["members", 2],
    ["auth", 1],
    ["auth", 3, Uint8Array.of(1, 2)],
  ] as const) {
    const directory = freshDirectory();
    const backend = open(directory);
    backend.put("members", Uint8Array.of(1), Uint8Array.of(5, 6));
    await backend.close();
    const engine = new LmdbEngine({ path: join(directory, LMDB_FILE) });
    const batch = new Batch();
    batch.put(
      bucket,
      Uint8Array.of(key),
      value ?? engine.get("members", Uint8Array.of(1), null)!.slice(),
    );
    await engine.write(batch);
    await engine.close();
    assert.throws(() => open(directory), {
      name: "CorruptionError",
      message: new RegExp(`bucket ${bucket}, key 0x0${key}`),
    });
  }
});

test("LmdbBackend grows beyond its initial map size", async () => {
  const directory = freshDirectory();
  const failures: Error[] = [];
  const backend = LmdbBackend.open({
    directory,
    timers: frozenTimers,
    onFailure: (error) => failures.push(error),
    expectedBytes: 128 << 10,
  });
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < 100; i++) {
      backend.putRevision(2 + round * 100 + i, 0, false, new Uint8Array(1000).fill(round));
    }
    await new Promise<void>((resolve, reject) => {
      backend.flush((error) => (error === null ? resolve() : reject(error)));
    });
    assert.equal(backend.getRevision(2 + round * 100, 0)![5], round);
  }
  assert.deepEqual(failures, []);
  assert.ok(backend.sizeBytes > 2_000_000);
  assert.ok(backend.sizeInUseBytes <= backend.sizeBytes);
  for (let main = 2; main < 1900; main++) {
    const key = new Uint8Array(17);
    new DataView(key.buffer).setBigUint64(0, BigInt(main));
    key[8] = 0x5f;
    backend.delete("key", key);
  }
  await new Promise<void>((resolve) => backend.flush(() => resolve()));
  const before = backend.sizeBytes;
  assert.ok(backend.sizeInUseBytes < before / 2);
  await backend.defragment();
  assert.ok(backend.sizeBytes < before / 2);
  assert.equal(backend.getRevision(1950, 0)![5], 19);
  assert.deepEqual(
    fs.readdirSync(directory).sort(),
    [LMDB_FILE, `${LMDB_FILE}-lock`, `${LMDB_FILE}.open`],
    "no temporary file is left",
  );
  backend.putRevision(5000, 0, false, new Uint8Array(3).fill(9));
  await backend.defragment();
  await backend.close();
  const again = open(directory, failures);
  assert.equal(again.getRevision(5000, 0)![0], 9);
  assert.equal(again.getRevision(1950, 0)![5], 19);
  await again.close();
});

test("defragment() fails the backend if the rename of the new file may not be durable", async () => {
  const directory = freshDirectory();
  class FailingFileSystem extends NodeFileSystem {
    fails = false;
    override syncDirectory(path: string): void {
      if (!this.fails) super.syncDirectory(path);
      else throw new StorageError("sync-failed", { action: "sync the directory", path });
    }
  }
  const fileSystem = new FailingFileSystem();
  const failures: Error[] = [];
  const backend = LmdbBackend.open({
    directory,
    fileSystem,
    timers: frozenTimers,
    onFailure: (error) => failures.push(error),
  });
  const key = new Uint8Array([1]);
  backend.put("meta", key, new Uint8Array([2]));
  await new Promise<void>((resolve) => backend.flush(() => resolve()));
  fileSystem.fails = true;
  await assert.rejects(backend.defragment(), /sync the directory/);
  assert.equal(failures.length, 1);
  assert.throws(() => backend.put("meta", key, key), /closed or failed/);
  await backend.close();

  // After a restart, either the old or the new file is intact and has all earlier commits.
  const reopened = open(directory);
  assert.deepEqual(Buffer.from(reopened.get("meta", key) ?? []), Buffer.from([2]));
  await reopened.close();
});

test("LmdbBackend.close() does not fail for a commit whose failure was already reported", async () => {
  const due: (() => void)[] = [];
  const later = (run: () => void): { cancel(): void } => {
    due.push(run);
    return { cancel: () => {} };
  };
  const failures: StorageError[] = [];
  const backend = LmdbBackend.open({
    directory: freshDirectory(),
    timers: { after: (_delayMs, run) => later(run), soon: later },
    onFailure: (error) => failures.push(error),
  });
  backend.put("meta", Uint8Array.of(1), Uint8Array.of(2));
  backend.commit();
  backend.discardBatch();
  const closed = backend.close();
  // These timers fire before LMDB completes the commit.
  for (let i = 0; i < 1000 && due.length > 0; i++) due.shift()!();
  await closed;
  assert.deepEqual(
    failures.map(({ code }) => code),
    ["commit-stalled"],
  );
});
