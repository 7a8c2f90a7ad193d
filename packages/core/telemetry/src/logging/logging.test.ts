import assert from "node:assert/strict";
import {
  existsSync,
  fstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { gunzipSync } from "node:zlib";
import type { Clock, TimerHandle } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { encodeFields } from "./fields.ts";
import { formatTime, Logger, type LogLevel, parseLogLevel } from "./logger.ts";
import { LogOutputError, openLogOutputs } from "./outputs.ts";
import { RotatingFile } from "./rotating-file.ts";
import { DescriptorSink, type LogSink } from "./sinks.ts";
import { goErrorText } from "./system-error.ts";

const WALL_MS = Date.UTC(2026, 10, 20, 9, 23, 23, 87);
const fixedClock: Clock = { monotonicMs: () => 0, wallMs: () => WALL_MS + 0.95 };
const noTimers = new FakeTime();

class CollectingSink implements LogSink {
  lines: string[] = [];
  write(lines: string): void {
    this.lines.push(lines);
  }
  flush(): void {}
  close(): void {}
}

function collect(
  level: LogLevel,
  format: "json" | "console" = "json",
): { readonly log: Logger; readonly sink: CollectingSink } {
  const sink = new CollectingSink();
  const log = Logger.create({
    level,
    format,
    sinks: [sink],
    clock: fixedClock,
    utcOffsetMinutes: () => 0,
  });
  return { log, sink };
}

function temporaryDirectory(): { readonly directory: string; remove(): void } {
  const directory = mkdtempSync(path.join(tmpdir(), "kvorum-log-"));
  return { directory, remove: () => rmSync(directory, { recursive: true, force: true }) };
}

test("info() writes zap's keys in zap's order", () => {
  const { log, sink } = collect("info");
  log.info("ready to serve client requests", { address: "127.0.0.1:2379", count: 2 });
  const line = sink.lines[0]!;
  assert.match(
    line,
    /^\{"level":"info","ts":"2026-11-20T09:23:23\.087950Z","caller":"logging\/logging\.test\.[jt]s:\d+","msg":"ready to serve client requests","address":"127\.0\.0\.1:2379","count":2\}\n$/,
  );
});

test("named() adds the logger key, and error() appends a stacktrace", () => {
  const { log, sink } = collect("info");
  log
    .named("raft")
    .with({ "local-member-id": "8e9e05c52164694d" })
    .error("boom", {
      error: new Error("disk gone"),
    });
  const parsed = JSON.parse(sink.lines[0]!) as Record<string, unknown>;
  assert.deepEqual(Object.keys(parsed), [
    "level",
    "ts",
    "logger",
    "caller",
    "msg",
    "local-member-id",
    "error",
    "stacktrace",
  ]);
  assert.equal(parsed["error"], "disk gone");
  assert.match(String(parsed["stacktrace"]), /logging\.test/);
});

test("the console format is tab-separated with spaced JSON fields", () => {
  const { log, sink } = collect("info", "console");
  log.named("raft").warn("slow", { took: "900ms", list: [1, 2n, { a: true }] });
  assert.match(
    sink.lines[0]!,
    /^2026-11-20T09:23:23\.087950Z\twarn\traft\tlogging\/logging\.test\.[jt]s:\d+\tslow\t\{"took": "900ms", "list": \[1, 2, \{"a": true\}\]\}\n$/,
  );
});

test("the level filters messages, and a level change applies to existing child loggers", () => {
  const { log, sink } = collect("warn");
  const child = log.with({ a: 1 });
  child.info("hidden");
  child.debug("hidden");
  assert.equal(child.isEnabled("info"), false);
  log.level = "debug";
  child.debug("shown");
  assert.equal(child.level, "debug");
  assert.equal(sink.lines.length, 1);
  log.level = "fatal";
  child.error("hidden");
  child.fatal("last");
  assert.equal(sink.lines.length, 2);
  assert.match(sink.lines[1]!, /"level":"fatal"/);
});

test("parseLogLevel() accepts etcd's level names case-insensitively", () => {
  for (const word of ["debug", "info", "warn", "error", "panic", "fatal"]) {
    assert.equal(parseLogLevel(word), word);
  }
  assert.equal(parseLogLevel("INFO"), "info");
  assert.equal(parseLogLevel("Debug"), "debug");
  assert.equal(parseLogLevel(""), "info");
  assert.equal(parseLogLevel("dpanic"), "panic");
  for (const word of ["bogus", "warning"]) assert.equal(parseLogLevel(word), null);
});

test("identical lines beyond 100 per second are sampled at 1 in 100", () => {
  let wallMs = 5_000;
  const sink = new CollectingSink();
  const log = Logger.create({
    level: "info",
    format: "json",
    sinks: [sink],
    clock: { monotonicMs: () => 0, wallMs: () => wallMs },
  });
  for (let i = 0; i < 350; i++) log.info("same");
  assert.equal(sink.lines.length, 102);
  log.info("other");
  log.warn("same");
  assert.equal(sink.lines.length, 104);
  wallMs += 1000;
  log.info("same");
  assert.equal(sink.lines.length, 105);
});

test("formatTime() prints offsets without a colon", () => {
  assert.equal(formatTime(WALL_MS, 120), "2026-11-20T11:23:23.087000+0200");
  assert.equal(formatTime(WALL_MS, -210), "2026-11-20T05:53:23.087000-0330");
});

test("encodeFields() truncates deep, wide and long values, and encodes non-JSON values", () => {
  let deep: { [name: string]: unknown } = {};
  for (let i = 0; i < 100; i++) deep = { deep };
  const text = encodeFields(
    {
      deep: deep as never,
      list: new Array(5000).fill(0),
      bytes: new Uint8Array(1000).fill(255),
      text: "x".repeat(100_000),
      id: 18446744073709551615n,
      not: Number.NaN,
      none: null,
      absent: undefined,
    },
    "json",
  );
  const parsed = JSON.parse(`{${text}}`) as Record<string, unknown>;
  assert.equal((parsed["list"] as unknown[]).length, 1001);
  assert.equal(String(parsed["bytes"]).length, 515);
  assert.equal(String(parsed["text"]).length, 65_539);
  assert.match(text, /"id":18446744073709551615,"not":"NaN","none":null$/);
});

test("DescriptorSink buffers lines in order while the output is busy", () => {
  let busy = true;
  let written = "";
  const pending: (() => void)[] = [];
  const sink = new DescriptorSink({
    descriptor: 9,
    owned: false,
    timers: {
      after(_delayMs, callback): TimerHandle {
        pending.push(callback);
        return { cancel(): void {} };
      },
      soon: (): TimerHandle => ({ cancel(): void {} }),
    },
    writeBytes(_descriptor, bytes, offset): number {
      if (busy) throw Object.assign(new Error("busy"), { code: "EAGAIN" });
      const part = bytes.subarray(offset, offset + 3);
      written += Buffer.from(part).toString();
      return part.length;
    },
  });
  sink.write("first\n");
  sink.write("second\n");
  assert.equal(pending.length, 1);
  busy = false;
  pending[0]!();
  assert.equal(written, "first\nsecond\n");
  sink.write("third\n");
  assert.equal(written, "first\nsecond\nthird\n");
  busy = true;
  for (let i = 0; i < 3000; i++) sink.write("y".repeat(1024));
  assert.ok(sink.droppedLines > 1900 && sink.droppedLines < 3000);
});

test("DescriptorSink counts lines dropped by a broken output and does not throw", () => {
  const sink = new DescriptorSink({
    descriptor: 9,
    owned: false,
    timers: noTimers,
    writeBytes(): number {
      throw Object.assign(new Error("gone"), { code: "EPIPE" });
    },
  });
  sink.write("a\n");
  sink.write("b\n");
  sink.flush();
  assert.equal(sink.droppedLines, 2);
});

test("openLogOutputs() appends to files, supports /dev/null and throws if it cannot open an output", () => {
  const { directory, remove } = temporaryDirectory();
  try {
    const file = path.join(directory, "a.log");
    const options = { rotation: null, clock: fixedClock, timers: noTimers };
    for (const line of ["one\n", "two\n"]) {
      const [sink] = openLogOutputs({ ...options, outputs: [file] });
      sink!.write(line);
      sink!.close();
    }
    const [sink] = openLogOutputs({ ...options, outputs: [String(pathToFileURL(file))] });
    sink!.write("three\n");
    sink!.close();
    assert.equal(readFileSync(file, "utf8"), "one\ntwo\nthree\n");
    assert.equal(statSync(file).mode & 0o111, 0);
    assert.equal(openLogOutputs({ ...options, outputs: [file, "/dev/null"] }).length, 1);
    assert.throws(
      () => openLogOutputs({ ...options, outputs: [path.join(directory, "no", "b.log")] }),
      (error: unknown) =>
        error instanceof LogOutputError && /^open .*no such file or directory$/.test(error.message),
    );
    assert.throws(
      () =>
        openLogOutputs({ ...options, outputs: ["systemd/journal"], journalSocket: "/no/socket" }),
      {
        name: "LogOutputError",
        message:
          "can't find journal (dial unixgram /no/socket: connect: no such file or directory)",
      },
    );
  } finally {
    remove();
  }
});

test("RotatingFile rotates at its size limit, keeps the newest backups and compresses them", async () => {
  const { directory, remove } = temporaryDirectory();
  try {
    let wallMs = WALL_MS;
    const file = path.join(directory, "etcd.log");
    const sink = new RotatingFile(
      file,
      { maxSizeMegabytes: 1, maxAgeDays: 0, maxBackups: 2, localTime: false, compress: true },
      { monotonicMs: () => 0, wallMs: () => wallMs },
    );
    const megabyte = `${"z".repeat(1024 * 1024 - 1)}\n`;
    for (let i = 0; i < 5; i++) {
      sink.write(megabyte);
      wallMs += 1;
    }
    sink.write("last\n");
    await sink.settled();
    sink.close();
    assert.equal(readFileSync(file, "utf8"), "last\n");
    const backups = readdirSync(directory).filter((name) => name !== "etcd.log");
    assert.deepEqual(backups.sort(), [
      "etcd-2026-11-20T09-23-23.091.log.gz",
      "etcd-2026-11-20T09-23-23.092.log.gz",
    ]);
    const unpacked = gunzipSync(readFileSync(path.join(directory, backups[1]!)));
    assert.equal(unpacked.toString(), megabyte);
  } finally {
    remove();
  }
});

test("log files get the requested mode regardless of umask, and are recreated if deleted", async () => {
  const { directory, remove } = temporaryDirectory();
  const mask = process.umask(0o077);
  try {
    const file = path.join(directory, "etcd.log");
    const modeOf = (name: string): number => statSync(path.join(directory, name)).mode & 0o777;
    const options = { clock: fixedClock, timers: noTimers, fileMode: 0o644 };
    openLogOutputs({ ...options, outputs: [file], rotation: null })[0]!.close();
    assert.equal(modeOf("etcd.log"), 0o644);
    rmSync(file);
    const rotation = {
      maxSizeMegabytes: 1,
      maxAgeDays: 0,
      maxBackups: 0,
      localTime: false,
      compress: true,
    };
    const sink = new RotatingFile(file, rotation, fixedClock, { mode: 0o644 });
    const megabyte = `${"z".repeat(1024 * 1024 - 1)}\n`;
    sink.write(megabyte);
    rmSync(file);
    sink.write("after a removal\n");
    assert.equal(readFileSync(file, "utf8"), "after a removal\n");
    sink.write(megabyte);
    await sink.settled();
    sink.close();
    const files = readdirSync(directory).sort();
    assert.equal(files.length, 2);
    assert.deepEqual(files.map(modeOf), [0o644, 0o644]);
  } finally {
    process.umask(mask);
    remove();
  }
});

test("RotatingFile syncs appended data once, and before it leaves a file", async (t) => {
  const { directory, remove } = temporaryDirectory();
  t.after(remove);
  const file = path.join(directory, "audit.log");
  const syncs: string[] = [];
  const sink = new RotatingFile(
    file,
    { maxSizeMegabytes: 1, maxAgeDays: 0, maxBackups: 0, localTime: false, compress: false },
    fixedClock,
    { syncFile: async (fd, isNew) => void syncs.push(`${fstatSync(fd).size} ${isNew}`) },
  );
  const append = (sizeBytes: number) => sink.append(Buffer.alloc(sizeBytes), true);
  await append(1);
  await append(1);
  await sink.sync();
  await sink.sync();
  await append(1);
  await append(1024 * 1024);
  rmSync(file);
  await append(5);
  await sink.sync();
  await sink.settled();
  sink.close();
  assert.deepEqual(syncs, ["2 true", "3 false", "1048576 true", "5 true"]);
});

test("a failed compression keeps the backup and closes its files", async (t) => {
  if (!existsSync("/proc/self/fd")) return t.skip("needs /proc");
  const { directory, remove } = temporaryDirectory();
  t.after(remove);
  const backup = path.join(directory, "etcd-2026-11-20T09-23-23.087.log");
  // Create a directory at the path of the compressed file, so that opening it fails.
  mkdirSync(`${backup}.gz.unfinished`);
  const sink = new RotatingFile(
    path.join(directory, "etcd.log"),
    { maxSizeMegabytes: 1, maxAgeDays: 0, maxBackups: 0, localTime: false, compress: true },
    fixedClock,
  );
  sink.write("z".repeat(1024 * 1024));
  sink.write("next\n");
  await sink.settled();
  sink.close();
  assert.ok(existsSync(backup));
  const open = readdirSync("/proc/self/fd")
    .map((name) => `/proc/self/fd/${name}`)
    .filter(existsSync);
  assert.deepEqual(
    open.filter((link) => readlinkSync(link).startsWith(directory)),
    [],
  );
});

test("goErrorText() formats errors like Go", () => {
  assert.throws(
    () => readFileSync("nosuch.yml"),
    (error: unknown) => goErrorText(error) === "open nosuch.yml: no such file or directory",
  );
  const busy = Object.assign(new Error("listen EADDRINUSE"), {
    errno: -98,
    syscall: "listen",
    address: "127.0.0.1",
    port: 2379,
  });
  assert.equal(goErrorText(busy), "listen tcp 127.0.0.1:2379: bind: address already in use");
  assert.throws(
    () => readFileSync("."),
    (error: unknown) => goErrorText(error) === "read: is a directory",
  );
});
