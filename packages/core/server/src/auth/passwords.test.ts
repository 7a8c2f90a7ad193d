import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8, GRPC_REQUESTER } from "@kvorum/base";
import { ManualLoop } from "@kvorum/base/testing";
import {
  MAX_CONCURRENT_PASSWORDS,
  MAX_WAITING_PASSWORD_BYTES,
  MAX_WAITING_PASSWORDS,
} from "./limits.ts";
import { bcryptAlgorithm, bcryptHasher, Passwords } from "./passwords.ts";
import { randomTokenPrefix } from "./token-prefix.ts";

const open = { isOpen: true, requester: GRPC_REQUESTER };

/** Returns a password algorithm whose operations the test completes manually. */
function heldAlgorithm() {
  const running: (() => void)[] = [];
  const hold = <Result>(result: Result): Promise<Result> =>
    new Promise((resolve) => running.push(() => resolve(result)));
  return {
    running,
    algorithm: {
      hash: (password: string) => hold(`hash(${password})`),
      verify: (password: string, hash: string) => hold(hash === `hash(${password})`),
    },
  };
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Completes the held operations, and asserts that all bytes and slots are free again. */
async function assertReleased(passwords: Passwords, running: (() => void)[] = []): Promise<void> {
  do {
    running.shift()?.();
    await settled();
  } while (running.length > 0);
  assert.deepEqual(passwords.usage, { bytes: 0, slots: 0 });
}

test("hash() and verify() run in order with bounded concurrency", async () => {
  const { running, algorithm } = heldAlgorithm();
  const passwords = new Passwords(algorithm, new ManualLoop());
  const done: string[] = [];
  for (const name of ["a", "b", "c", "d"]) {
    void passwords.hash(name, open).then((hash) => done.push(String(hash)));
  }
  assert.equal(running.length, MAX_CONCURRENT_PASSWORDS);
  running.shift()!();
  await settled();
  assert.deepEqual(done, ["hash(a)"]);
  assert.equal(running.length, MAX_CONCURRENT_PASSWORDS);
  while (running.length > 0) {
    running.shift()!();
    await settled();
  }
  assert.deepEqual(done, ["hash(a)", "hash(b)", "hash(c)", "hash(d)"]);
  await assertReleased(passwords, running);
});

test("a full queue rejects new work, but closed calls take no space in it", async () => {
  const { running, algorithm } = heldAlgorithm();
  const passwords = new Passwords(algorithm, new ManualLoop());
  const gone = { isOpen: true, requester: GRPC_REQUESTER };
  const first = [passwords.hash("a", open), passwords.hash("b", open)];
  const waiting = Array.from({ length: MAX_WAITING_PASSWORDS }, () =>
    passwords.verify("x", "hash(x)", gone),
  );
  await assert.rejects(passwords.hash("y", open), { code: "TooManyRequests" });
  gone.isOpen = false;
  const last = passwords.hash("z", open);
  assert.deepEqual(new Set(await Promise.all(waiting)), new Set([null]));
  for (const end of running.splice(0)) end();
  assert.deepEqual(await Promise.all(first), ["hash(a)", "hash(b)"]);
  await settled();
  assert.equal(running.length, 1);
  running.shift()!();
  assert.equal(await last, "hash(z)");
  await assertReleased(passwords, running);
});

test("the queue is bounded in bytes", async () => {
  const { running, algorithm } = heldAlgorithm();
  const passwords = new Passwords(algorithm, new ManualLoop());
  const large = {
    isOpen: true,
    requester: GRPC_REQUESTER,
    heldBytes: MAX_WAITING_PASSWORD_BYTES / 2 - 1,
  };
  for (let i = 0; i < MAX_CONCURRENT_PASSWORDS + 2; i++) void passwords.verify("x", "h", large);
  await assert.rejects(passwords.verify("x", "h", open), { code: "TooManyRequests" });
  large.isOpen = false;
  void passwords.verify("x", "h", open);
  assert.equal(passwords.queue.length, 1);
  await assertReleased(passwords, running);
});

test("verify() takes just as long for a nonexistent user", async () => {
  const { running, algorithm } = heldAlgorithm();
  const passwords = new Passwords(algorithm, new ManualLoop());
  const verdict = passwords.verify("p", null, open);
  for (let step = 0; step < 2; step++) {
    assert.equal(running.length, 1);
    running.shift()!();
    await settled();
  }
  assert.equal(await verdict, false);
  const again = passwords.verify("p", null, open);
  await settled();
  assert.equal(running.length, 1, "the decoy hash is cached");
  running.shift()!();
  assert.equal(await again, false);
  await assertReleased(passwords, running);
});

test("a failed operation is reported and does not block the next one", async () => {
  const algorithm = {
    hash: () => Promise.reject(new Error("no memory")),
    verify: () => Promise.resolve(true),
  };
  const passwords = new Passwords(algorithm, new ManualLoop());
  await assert.rejects(passwords.hash("p", open), /no memory/);
  assert.equal(await passwords.verify("p", "h", open), true);
  await assertReleased(passwords);
});

test("bcrypt hashes match Go's format, with version 2a and the requested cost", async () => {
  const algorithm = bcryptAlgorithm({ cost: 4 });
  const hash = await algorithm.hash("secret");
  assert.match(hash, /^\$2a\$04\$[./A-Za-z0-9]{53}$/);
  assert.equal(await algorithm.verify("secret", hash), true);
  assert.equal(await algorithm.verify("Secret", hash), false);
  assert.equal(await algorithm.verify("secret", ""), false);
  assert.equal(await algorithm.verify("secret", "no hash"), false);
  const sync = bytesToUtf8(bcryptHasher({ cost: 4 }).hash("secret"));
  assert.equal(await algorithm.verify("secret", sync), true);
  // The hash of "secret" that etcd 3.4 stored, generated by golang.org/x/crypto/bcrypt.
  const ofGo = "$2a$10$/9Aqgo5S/c7vKgkJtKGh1uDMl0fdLNZFhHqwQ7jsqTKA6ZE21z.wG";
  assert.equal(await algorithm.verify("secret", ofGo), true);
});

test("randomTokenPrefix() returns distinct 16-letter prefixes", () => {
  const prefixes = Array.from({ length: 100 }, randomTokenPrefix);
  for (const prefix of prefixes) assert.match(prefix, /^[A-Za-z]{16}$/);
  assert.equal(new Set(prefixes).size, prefixes.length);
});

test("an unchanged password keeps its hash, unless the cost has been raised", async () => {
  const hash = async (cost: number, password: string, stored?: string) =>
    (await new Passwords(bcryptAlgorithm({ cost }), new ManualLoop()).hash(
      password,
      open,
      stored,
    ))!;
  const stored = await hash(4, "pw");
  assert.equal(await hash(4, "pw", stored), stored);
  assert.notEqual(await hash(4, "other", stored), stored);
  assert.match(await hash(5, "pw", stored), /^\$2a\$05\$/);
  assert.match(await hash(4, "pw", "malformed"), /^\$2a\$04\$/);
});
