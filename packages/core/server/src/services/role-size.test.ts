import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { fitsRole } from "./role-size.ts";

function permission(tenant: number, end = "0") {
  const folder = `/app/tenants/${tenant}`;
  return { permType: 2, key: utf8ToBytes(`${folder}/`), rangeEnd: utf8ToBytes(folder + end) };
}

test("a full role accepts only a grant that replaces a permission", () => {
  const keyPermission = Array.from({ length: 50_000 }, (_, i) => permission(i));
  const full = { name: utf8ToBytes("r"), keyPermission };
  const large = { ...full, keyPermission: keyPermission.slice(0, 40_000) };
  assert.equal(fitsRole(large, permission(-1)), true);
  assert.equal(fitsRole(full, permission(-1)), false);
  assert.equal(fitsRole(full, permission(7, "1")), false);
  assert.equal(fitsRole(full, { ...permission(7), permType: 0 }), true);
});
