import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  closeSync,
  existsSync,
  linkSync,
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
import { tryFlock } from "./flock.ts";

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
}, async () => {
  const next = join(root, "next");
  writeFileSync(next, "new");
  const flock: typeof tryFlock = (descriptor, kind) => {
    if (existsSync(next)) renameSync(next, path);
    return tryFlock(descriptor, kind);
  };
  const terminal = new CapturedTerminal();
  const lock = await lockDatabase({ path, kind: "exclusive", timeoutNs, terminal, flock });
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

test("lockDatabase() needs either koffi or the flock command, and fails without both", {
  skip,
}, async (t) => {
  const member = lockedByMember(path);
  const { PATH } = process.env;
  t.after(() => Object.assign(process.env, { PATH }));
  const wanted = { path, kind: "exclusive", timeoutNs, terminal: new CapturedTerminal() } as const;
  const flock: typeof tryFlock = (descriptor, kind) =>
    tryFlock(descriptor, kind, new Error("no koffi"));
  assert.equal(await lockDatabase({ ...wanted, flock }), null);

  process.env["PATH"] = root;
  assert.equal(await lockDatabase(wanted), null);
  await assert.rejects(lockDatabase({ ...wanted, flock }), /cannot check .* no koffi.*ENOENT/);

  process.env["PATH"] = PATH;
  closeSync(member);
  const lock = await lockDatabase({ ...wanted, flock });
  assert.ok(lock !== null);
  assert.equal(await lockDatabase({ ...wanted, kind: "shared" }), null);
  lock.release();
});
