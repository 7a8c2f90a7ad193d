import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import { runTestServer } from "./command.ts";

function createEnvironment() {
  const printed: string[] = [];
  const errors: string[] = [];
  let end: () => void = () => {};
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  let ready: () => void = () => {};
  const isReady = new Promise<void>((resolve) => {
    ready = resolve;
  });
  return {
    printed,
    errors,
    ended,
    isReady,
    end: () => end(),
    write: (text: string) => {
      printed.push(text);
      ready();
    },
    writeError: (text: string) => void errors.push(text),
    stdinClosed: () => ended,
  };
}

test("the test server prints its endpoints and exits when stdin closes", async () => {
  const around = createEnvironment();
  const code = runTestServer(["--json", "--with-stdin"], around);
  await around.isReady;
  const { endpoints } = JSON.parse(around.printed[0]!) as { endpoints: string[] };
  using etcd = new Etcd(endpoints);
  await etcd.put("k", "v");
  around.end();
  assert.equal(await code, 0);
});

test("invalid arguments are rejected with a usage error", async () => {
  const around = createEnvironment();
  assert.equal(await runTestServer(["--port", "x"], around), 2);
  assert.equal(await runTestServer(["--prot", "1"], around), 2);
  assert.match(around.errors[0]!, /--port must be a non-negative integer, got "x"/);
  assert.match(around.errors[1]!, /--prot/);
  assert.equal(await runTestServer(["--help"], around), 0);
  assert.match(around.printed[0]!, /Usage: kvorum test-server/);
});
