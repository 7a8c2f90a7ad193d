import assert from "node:assert/strict";
import { test } from "node:test";
import { stringify } from "yaml";
import { stepText } from "./commands/steps.ts";
import { accessFileOf } from "./format-file.ts";
import { parseAccessFile } from "./parse-file.ts";
import { type PlanOptions, planAccess } from "./plan.ts";

const parse = (text: string) => parseAccessFile(text, "services/");
const plan = (current: string, wanted: string, options: Partial<PlanOptions> = {}) =>
  planAccess(parse(current), parse(wanted), {
    prunes: true,
    caller: "root",
    newPasswords: new Set(),
    ...options,
  }).map(stepText);
const role = (...permissions: string[]) =>
  `roles: {r: {permissions: [${permissions.map((one) => `{${one}}`)}]}}`;
const ROOT = "root: {roles: [root], certificate: true}";

test("everything is granted before anything is revoked, and the caller's password changes last", () => {
  const current = `{roles: {old: {}}, users: {${ROOT}, me: {roles: [root]}, a: {roles: [old]}, b: {}}}`;
  const wanted = "{roles: {new: {}}, users: {me: {roles: [root]}, a: {roles: [new]}}}";
  assert.deepEqual(plan(current, wanted, { caller: "me", newPasswords: new Set(["me", "a"]) }), [
    "add role new",
    "user a: grant role new",
    "user a: revoke role old",
    "user a: set password",
    "delete user b",
    "delete role old",
    "user me: set password",
  ]);
  assert.equal(plan(current, wanted, { prunes: false }).length, 3);
});

test("a permission is narrowed in place, unless etcd would keep the wider one", () => {
  const [wide, narrow] = ["access: readwrite, prefix: a", "access: read, prefix: a"];
  const grant = 'role r: grant read on prefix "a"';
  assert.deepEqual(plan(role(wide), role(narrow)), [grant]);
  const revoke = 'role r: revoke readwrite on prefix "a"';
  const other = "access: read, key: a";
  assert.deepEqual(plan(role(other, wide), role(other, narrow)), [revoke, grant]);
  assert.deepEqual(plan(role(narrow, wide), role(narrow)), [revoke, grant]);
});

test("a plan that would lock out an administrator, or is incomplete, is rejected", () => {
  const current = `{roles: {r: {}}, users: {${ROOT}, me: {roles: [root], passwordEnv: P}}}`;
  const me = "me: {roles: [root]}";
  for (const [users, message] of [
    ["", /file is empty/],
    [`${me}, root: {roles: []}`, /root must keep the role root/],
    [`${me}, root: {roles: [root], passwordEnv: P}`, /root cannot switch/],
    [ROOT, /me, who runs this import, must keep/],
    ["me: {}", /me, who runs this import, must keep/],
    [`${me}, a: {}`, /a does not exist/],
    ["me: {roles: [root, r]}", /role r, which the file does not define/],
  ] as const) {
    assert.throws(() => plan(current, `users: {${users}}`, { caller: "me" }), message);
  }
});

test("a mistake in the file is named, and never widens access or prints a password", () => {
  for (const [text, message] of [
    [role("access: read, prefix: "), /permissions\[0\]\.prefix is missing/],
    [role("access: read, prefix: 007"), /put it in quotes/],
    [role("access: read, key: a, prefix: a"), /needs one of/],
    [role("access: read, prefix: a, to: b"), /needs one of/],
    [role("access: read, from: b, to: a"), /not after/],
    [role("access: rw, key: a"), /must be read, write or readwrite/],
    [role("access: read, keyBase64: '!'"), /must be base64/],
    ["roles: {r: {services: [{name: s, readonly: true}]}}", /unknown field "readonly"/],
    ["roles: {r: {services: [{name: s, readOnly: yes}]}}", /true or false/],
    ["roles: {kvorum-schemas: {}}", /built-in/],
    ["users: {a: {password: s3cret}}", /must not hold a password/],
    ["users: {a: {certificate: true, passwordEnv: P}}", /only one of/],
    ["users:\n  a: {}\n  a: {password: s3cret}", /^line 3: .*unique/],
  ] as const) {
    assert.throws(
      () => parse(text),
      (error: Error) => message.test(error.message) && !error.message.includes("s3cret"),
      text,
    );
  }
});

test("an export has the fields that the file had", () => {
  const permissions = [
    { access: "read", prefix: "" },
    { access: "write", key: "007" },
    { access: "read", from: "a", to: "c" },
    { access: "read", from: "x" },
    { access: "readwrite", prefixBase64: "/wA=" },
    { access: "read", prefix: "kvorum/catalog/services/partial/" },
  ];
  const services = [{ name: "web" }, { name: "db", readOnly: true }];
  const users = { "007": { roles: ["r"], certificate: true } };
  const file = { catalogPrefix: "own/", roles: { r: { permissions, services } }, users };
  assert.deepEqual(accessFileOf(parse(stringify(file)), "own/"), file);
});
