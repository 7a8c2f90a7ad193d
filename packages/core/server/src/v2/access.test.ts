import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpExchange } from "../http/exchange.ts";
import { Access, type AccessOptions } from "./access.ts";

function isAdmitted(request: {
  commonName: string;
  hasV2Auth: boolean;
  isProxied?: boolean;
  trustsCertificates?: boolean;
}): boolean {
  const { commonName, hasV2Auth, isProxied = false, trustsCertificates = true } = request;
  const user = (name: string) => ({ roles: name === "admin" ? ["root"] : [] });
  const access = new Access({
    accounts: { isEnabled: hasV2Auth, user: (name: string) => (name === "admin" ? {} : null) },
    member: { store: { auth: { isEnabled: true, user } } },
    trustsCertificates,
  } as unknown as AccessOptions);
  const exchange = {
    tlsCommonName: commonName,
    header: (name: string) => (isProxied && name === "x-forwarded-for" ? "192.0.2.1" : undefined),
  } as HttpExchange;
  const denials: (string | null)[] = [];
  access.checkEntry(exchange, (denial) => denials.push(denial));
  assert.equal(denials.length, 1);
  return denials[0] === null;
}

for (const hasV2Auth of [false, true]) {
  test(`a certificate authenticates its user, but not a proxy's clients (v2 auth: ${hasV2Auth})`, () => {
    const admin = { commonName: "admin", hasV2Auth };
    assert.equal(isAdmitted(admin), true);
    assert.equal(isAdmitted({ ...admin, commonName: "app" }), false);
    assert.equal(isAdmitted({ ...admin, isProxied: true }), false);
    assert.equal(isAdmitted({ ...admin, trustsCertificates: false }), false);
  });
}

test("an open watch is allowed only while its password and its permission are unchanged", async () => {
  const state = { password: "hash", read: ["/a*"], exists: true, hashesCount: 0 };
  const accounts = {
    isEnabled: true,
    user: () => (state.exists ? { password: state.password, roles: ["app"] } : null),
    role: () => ({ role: "app", permissions: { read: state.read } }),
  };
  const verifyBasic = async () => ++state.hashesCount > 0;
  const options = {
    accounts,
    member: { store: { auth: { isEnabled: false } } },
    passwords: { verifyBasic },
  } as unknown as AccessOptions;
  const access = new Access(options);
  const exchange = {
    header: (name: string) => (name === "authorization" ? `Basic ${btoa("app:pw")}` : undefined),
    onGone: () => {},
  } as unknown as HttpExchange;
  const wish = { key: "/a", isWrite: false, isRecursive: true };
  assert.equal(await new Promise((resolve) => access.checkKey(exchange, wish, resolve)), true);
  for (const change of [{ password: "other" }, { read: [] }, { exists: false }]) {
    const before = { ...state };
    assert.equal(access.stillAllows(exchange, wish), true);
    Object.assign(state, change);
    assert.equal(access.stillAllows(exchange, wish), false);
    assert.equal(
      new Access({ ...options, rechecksWatches: false }).stillAllows(exchange, wish),
      true,
    );
    Object.assign(state, before);
  }
  assert.equal(state.hashesCount, 1);
});
