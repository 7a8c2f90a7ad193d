/** The order in which a request's password is checked, its body is read, and it is denied. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { Access } from "./access.ts";
import { AuthApi } from "./auth-api.ts";
import { KeysApi } from "./keys-api.ts";
import { respondLogLevel } from "./log-level.ts";

type Route = (exchange: never, options: never) => void;

const keys: Route = (exchange, options) => new KeysApi(options).handle(exchange, "/k", "");
const users: Route = (exchange, options) => new AuthApi(options).handle(exchange, "/users/ann");

/** Sends a request with a wrong password, and returns the steps that the route takes. */
async function stepsOf(route: Route) {
  const steps: unknown[] = [];
  const verifyBasic = async () => {
    steps.push("check");
    return false;
  };
  const read = (_exchange: unknown, done: (body: Buffer) => void) => {
    steps.push("read");
    done(Buffer.from("value=v"));
  };
  const exchange = {
    method: "PUT",
    onGone: () => {},
    header: (name: string) =>
      name === "authorization"
        ? `Basic ${btoa("root:wrong")}`
        : "application/x-www-form-urlencoded",
    setHeader: () => {},
    respond: (status: number) => steps.push(status),
  };
  const accounts = { isEnabled: true, user: () => null };
  const access = new Access({ accounts, passwords: { verifyBasic } } as never);
  const member = { clusterId: 1n, wallMs: 0 };
  route(exchange as never, { access, member, bodies: { read } } as never);
  await settled();
  return steps;
}

for (const [name, route] of Object.entries({ keys, users, logLevel: respondLogLevel })) {
  test(`${name}: the body is read after the password check and before the denial`, async () => {
    assert.deepEqual(await stepsOf(route), ["check", "read", 401]);
  });
}
