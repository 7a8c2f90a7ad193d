import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { runLocked } from "./locked-command.ts";

/** Runs a script under a lock whose lease and key the test controls. */
function setUp(t: TestContext, script: string, remainingMs = 100) {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-lock-"));
  const lose = { lease: () => {}, key: () => {} };
  const lost = new Promise<void>((resolve) => void (lose.lease = resolve));
  const lease = { lost, remainingMs, ttlMs: 100 };
  const deleted = () => new Promise<void>((resolve) => void (lose.key = resolve));
  const lock = { key: Buffer.from(directory), revision: 7, deleted };
  const env = { PATH: process.env["PATH"], ETCD_LOCK_REV: "1" };
  const command = ["sh", "-c", `cd "$ETCD_LOCK_KEY"; ${script}`] as const;
  const result = runLocked({ env, envNames: Object.keys(env) }, lease, lock, command);
  t.after(() => {
    lose.lease();
    rmSync(directory, { recursive: true });
  });
  const path = (name: string): string => join(directory, name);
  return { lease, lose, result, path, has: (name: string) => existsSync(path(name)) };
}

test("the lock's revision overrides an inherited one", async (t) => {
  const { result, path } = setUp(t, 'printf "$ETCD_LOCK_REV" >out');
  assert.equal((await result).code, 0);
  assert.equal(readFileSync(path("out"), "utf8"), "7");
});

for (const what of ["lease", "key"] as const) {
  test(`a command that ignores SIGTERM is killed when the lock's ${what} is lost`, async (t) => {
    const { result, lose, has } = setUp(t, "trap '' TERM; touch started; sleep 600");
    await until(() => has("started"));
    lose[what]();
    await assert.rejects(result, /stopped the command because the lock was lost/);
  });
}

test("without a renewal, descendants get SIGTERM, and the lock is held until they exit", async (t) => {
  const cleanUp = "touch term; until test -e go; do sleep .05; done; touch done; exit";
  const worker = `(trap '${cleanUp}' TERM; touch started; while :; do sleep .05; done) 2>/dev/null`;
  const { result, lease, has, path } = setUp(t, `trap 'exit 0' TERM; ${worker} & wait`);
  const failed = assert.rejects(result, /could not be renewed/).then(() => has("done"));
  await until(() => has("started"));
  lease.remainingMs = 20;
  await until(() => has("term"));
  writeFileSync(path("go"), "");
  assert.equal(await failed, true);
});

test("a command does not start with an expired lease", async (t) => {
  const { result, has } = setUp(t, "touch started", 0);
  await assert.rejects(result, /session expired/);
  assert.equal(has("started"), false);
});

test("signals do not terminate the process while the command runs", async (t) => {
  const script = "for name in HUP QUIT ALRM; do kill -$name $PPID; done; sleep .1";
  assert.equal((await setUp(t, script).result).code, 0);
  assert.equal(process.listenerCount("SIGQUIT"), 0);
});
