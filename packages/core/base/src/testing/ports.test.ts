import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts, reservePort } from "./ports.ts";

const skip = process.platform !== "linux" && "reservations need Linux";

test("a port stays reserved although nothing listens on it", { skip }, async () => {
  const ports = await freePorts(2);
  assert.equal(new Set(ports).size, 2);
  assert.deepEqual(await Promise.all(ports.map(reservePort)), [false, false]);
});
