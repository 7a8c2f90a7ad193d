import assert from "node:assert/strict";
import { test } from "node:test";
import type { Services } from "@kvorum/catalog";
import type { ConsulRequest } from "../http/route.ts";
import { lookUpNode, lookUpService } from "./name-lookup.ts";

const NAMES = ["DB", "Db", "web"];
const services = {
  instances: (name: string) => NAMES.filter((one) => one === name),
  instancesInAnyCase: (name: string) =>
    NAMES.filter((one) => one.toLowerCase() === name.toLowerCase()),
} as unknown as Services;

for (const [name, isAuthEnabled, expected] of [
  ["Db", false, ["Db"]],
  ["Db", true, ["Db"]],
  ["dB", false, ["DB", "Db"]],
  ["dB", true, []],
] as const) {
  test(`with auth ${isAuthEnabled ? "on" : "off"}, ${name} finds [${expected}]`, () => {
    const calls = { host: { replica: { isAuthEnabled } } };
    const request = { calls, target: Buffer.from(name) } as unknown as ConsulRequest;
    assert.deepEqual(lookUpService(request, services), expected);
    assert.deepEqual(lookUpNode(request, name, NAMES, String), expected);
  });
}
