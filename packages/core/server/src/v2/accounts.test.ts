import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { settled } from "@kvorum/base/testing";
import { MemoryBackend } from "@kvorum/storage";
import { Keyspace, KeyspaceRecords } from "@kvorum/store";
import type { HttpExchange } from "../http/exchange.ts";
import { createPlainPasswords } from "../testing/served-member-alone.ts";
import { Access } from "./access.ts";
import { Accounts, encodeUser, userPath } from "./accounts.ts";

function start() {
  const keyspace = new Keyspace(new KeyspaceRecords(new MemoryBackend(), { isNew: true }));
  const put = (path: string, value: string) =>
    keyspace.set(path, { value, expiration: null, isRefresh: false, isDirectory: false });
  return { accounts: new Accounts(keyspace), put };
}

test("Accounts ignores names that resolve to another record's path", () => {
  const { accounts, put } = start();
  const record = encodeUser({ user: "x", password: "hash", roles: ["root"] });
  put(userPath("ann"), record);
  put("/1/note", record);
  assert.deepEqual(accounts.user("ann")?.roles, ["root"]);
  for (const name of ["../../1/note", "./ann", "ann/", "/ann", "", ".", ".."]) {
    assert.equal(accounts.user(name), null, name);
    assert.equal(accounts.role(name), null, name);
  }
});

test("Access treats anonymous clients as root only while both v2 and v3 auth are disabled", () => {
  const { accounts, put } = start();
  const auth = { isEnabled: false, user: () => undefined };
  const access = new Access({
    accounts,
    member: { store: { auth } },
    trustsCertificates: false,
    // No request in this test has a password.
    passwords: {} as ConstructorParameters<typeof Access>[0]["passwords"],
  });
  const stranger = { header: () => undefined, tlsCommonName: null } as unknown as HttpExchange;
  const mayActAsRoot = (): boolean => {
    const verdicts: boolean[] = [];
    access.checkRoot(stranger, (isAllowed) => verdicts.push(isAllowed));
    assert.equal(verdicts.length, 1);
    return verdicts[0]!;
  };
  assert.equal(mayActAsRoot(), true);
  auth.isEnabled = true;
  assert.equal(mayActAsRoot(), false);
  put("/2/enabled", "true");
  assert.equal(mayActAsRoot(), false);
  auth.isEnabled = false;
  assert.equal(mayActAsRoot(), false);
});

test("Access accepts a v3 root user as root while v2 auth is disabled", async () => {
  const { accounts, put } = start();
  const users = new Map([
    ["root", { password: utf8ToBytes("hash(a)"), roles: ["root"] }],
    ["ann", { password: utf8ToBytes("hash(a)"), roles: ["reader"] }],
    ["bare", { password: new Uint8Array(0), roles: ["root"] }],
  ]);
  const auth = { isEnabled: true, user: (name: string) => users.get(name) };
  const access = new Access({
    accounts,
    member: { store: { auth } },
    trustsCertificates: false,
    passwords: createPlainPasswords(),
  });
  const verdict = async (credentials: string, meanwhile = () => {}): Promise<boolean | null> => {
    const header = `Basic ${Buffer.from(credentials).toString("base64")}`;
    const exchange = { header: () => header, onGone: () => {} } as unknown as HttpExchange;
    let isRoot: boolean | null = null;
    access.checkRoot(exchange, (isAllowed) => {
      isRoot = isAllowed;
    });
    meanwhile();
    await settled();
    return isRoot;
  };
  const deposed = () => users.set("root", { password: utf8ToBytes("hash(a)"), roles: [] });
  assert.equal(await verdict("root:a", deposed), false);
  users.set("root", { password: utf8ToBytes("hash(a)"), roles: ["root"] });
  assert.equal(await verdict("root:a"), true);
  for (const wrong of ["root:b", "ann:a", "bare:", "nobody:a"]) {
    assert.equal(await verdict(wrong), false, wrong);
  }
  put("/2/enabled", "true");
  assert.equal(await verdict("root:a"), false);
});
