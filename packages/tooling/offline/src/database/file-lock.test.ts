import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  closeSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { CapturedTerminal } from "@kvorum/command-kit/testing";
import { lockDatabase } from "./file-lock.ts";

const hasFlock = spawnSync("flock", ["--version"]).error === undefined;
const skip = hasFlock ? false : "not on PATH: flock";

let root: string;
let path: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "kvorum-file-lock-"));
  path = join(root, "db");
  writeFileSync(path, "old".repeat(100));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

/** Locks a file as a member does; the lock lasts until the descriptor is closed. */
function lockedByMember(file: string): number {
  const descriptor = openSync(file, "r+");
  const stdio = ["ignore", "ignore", "ignore", descriptor] as const;
  assert.equal(spawnSync("flock", ["-x", "-n", "3"], { stdio: [...stdio] }).status, 0);
  return descriptor;
}

/** A terminal that runs a callback the first time the command sleeps. */
class EventfulTerminal extends CapturedTerminal {
  #onSleep: (() => void) | null;

  constructor(onSleep: () => void) {
    super();
    this.#onSleep = onSleep;
  }

  override sleep(milliseconds: number): Promise<void> {
    this.#onSleep?.();
    this.#onSleep = null;
    return super.sleep(milliseconds);
  }
}

const timeoutNs = 200_000_000n;

test("lockDatabase() waits for the new file if the file is replaced while it waits", {
  skip,
}, async () => {
  const old = lockedByMember(path);
  let current = -1;
  const terminal = new EventfulTerminal(() => {
    const copy = join(root, "db.tmp.1");
    writeFileSync(copy, "new");
    current = lockedByMember(copy);
    renameSync(copy, path);
    closeSync(old);
  });
  assert.equal(await lockDatabase({ path, kind: "exclusive", timeoutNs, terminal }), null);
  closeSync(current);
  const lock = await lockDatabase({ path, kind: "exclusive", timeoutNs, terminal });
  assert.equal(lock?.isCurrent(), true);
  writeFileSync(join(root, "next"), "next");
  renameSync(join(root, "next"), path);
  assert.equal(lock.isCurrent(), false);
  lock.release();
});

test("lockDatabase() notices that the file was replaced just before it was locked", {
  skip,
}, async (t) => {
  // On its first call, this `flock` wrapper simulates a member that replaces the database file just
  // before the lock is acquired.
  const next = join(root, "next");
  const programs = join(root, "bin");
  const before = process.env["PATH"]!;
  mkdirSync(programs);
  writeFileSync(next, "new");
  const script = `#!/bin/sh\n[ -e '${next}' ] && mv '${next}' '${path}'\nPATH='${before}' exec flock "$@"\n`;
  writeFileSync(join(programs, "flock"), script, { mode: 0o700 });
  process.env["PATH"] = `${programs}:${before}`;
  t.after(() => {
    process.env["PATH"] = before;
  });
  const terminal = new CapturedTerminal();
  const lock = await lockDatabase({ path, kind: "exclusive", timeoutNs, terminal });
  assert.equal(readFileSync(path, "utf8"), "new");
  assert.equal(lock?.isCurrent(), true);
  lock.release();
});

test("invalidateReplaced() zeroes a file only if it has no links left", { skip }, async () => {
  const terminal = new CapturedTerminal();
  const other = join(root, "other");
  const content = readFileSync(path);
  linkSync(path, other);
  const waiting = openSync(path, "r");
  const lock = await lockDatabase({ path, kind: "exclusive", timeoutNs, terminal });
  assert.ok(lock !== null);
  rmSync(path);
  lock.invalidateReplaced();
  assert.deepEqual(readFileSync(other), content);
  rmSync(other);
  lock.invalidateReplaced();
  assert.deepEqual(readFileSync(waiting), Buffer.alloc(content.length));
  closeSync(waiting);
  lock.release();
});
