import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { call, READ_TIMEOUT_MS, WRITE_TIMEOUT_MS } from "./client.ts";

/** Replaces `fetch` with a member that sends only what the test tells it to. */
function silentMember(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const member = { requests: 0, respond() {}, send(_text: string | null) {} };
  t.mock.method(globalThis, "fetch", (_url: string, { signal }: RequestInit) => {
    const { promise, resolve, reject } = Promise.withResolvers<Response>();
    const body = new ReadableStream({
      start(controller) {
        signal!.addEventListener("abort", () => controller.error(signal!.reason));
        member.send = (text) =>
          text === null ? controller.close() : controller.enqueue(Buffer.from(text));
      },
    });
    signal!.addEventListener("abort", () => reject(signal!.reason));
    member.requests++;
    member.respond = () => resolve(new Response(body));
    return promise;
  });
  const advance = async (ms: number) => {
    await setImmediate();
    t.mock.timers.tick(ms);
    await setImmediate();
  };
  return { member, advance };
}

test("a request without a response fails once, and only a write may have happened", async (t) => {
  const { member, advance } = silentMember(t);
  for (const [method, ms, mayHaveHappened] of [
    ["GET", READ_TIMEOUT_MS, false],
    ["POST", WRITE_TIMEOUT_MS, true],
  ] as const) {
    const failed = assert.rejects(call(method, "a"), { code: "NoResponse", mayHaveHappened });
    await advance(ms);
    await failed;
  }
  assert.equal(member.requests, 2);
});

test("a body may take any time while its chunks arrive, and fails when they stop", async (t) => {
  const { member, advance } = silentMember(t);
  const slow = call("GET", "a");
  member.respond();
  for (const chunk of ["[1,", "2]", null]) {
    await advance(READ_TIMEOUT_MS - 1);
    member.send(chunk);
  }
  assert.deepEqual(await slow, [1, 2]);

  const failed = assert.rejects(call("GET", "a"), { code: "NoResponse" });
  member.respond();
  member.send("[1,");
  await advance(READ_TIMEOUT_MS);
  await failed;
});

test("a large upload and a long operation get more time", async (t) => {
  const { member, advance } = silentMember(t);
  for (const options of [{ body: new Uint8Array(1 << 20) }, { timeoutMs: 61_000 }]) {
    const result = call("PUT", "a", options);
    await advance(60_000);
    member.respond();
    for (const chunk of ["1", null]) member.send(chunk);
    assert.equal(await result, 1);
  }
});
