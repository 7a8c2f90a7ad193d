import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { errorTable } from "@kvorum/proto";
import * as pb from "@kvorum/proto/etcdserverpb";
import { CallFailure, Client } from "@kvorum/transport";
import { Maintenance } from "./maintenance.ts";
import { SmallStream } from "./testing/small-stream.ts";

test("re-authenticating does not extend a snapshot's timeout", async () => {
  const time = new FakeTime();
  const limits: (number | null)[] = [];
  const { status, text } = errorTable.InvalidAuthToken;
  const client = new Client({
    clock: time,
    timers: time,
    endpoints: ["a:1"],
    credentials: { kind: "password", name: "root", password: "secret" },
    connect: () =>
      Promise.resolve({
        localAddress: "",
        isOpen: true,
        receivedCount: 0,
        closed: new Promise<void>(() => {}),
        close: () => {},
        unary: () => Promise.resolve(pb.encodeAuthenticateResponse({ token: "t" })),
        stream: (_path, { timeoutMs }) => {
          limits.push(timeoutMs);
          const stream = new SmallStream();
          const rejection = new CallFailure({ status, message: text, isSent: true });
          time.after(300, () => stream.end(rejection));
          return stream;
        },
      }),
  });
  const chunks = new Maintenance(client).snapshot({ timeoutMs: 1_000 });
  const end = assert.rejects(chunks.next(), { code: "InvalidAuthToken" });
  await time.advanceSettled(2_000);
  await end;
  assert.deepEqual(limits, [1_000, 700, 400]);
});
