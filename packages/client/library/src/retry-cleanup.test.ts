import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcStatus } from "@kvorum/proto";
import { ClientError } from "@kvorum/transport";
import { CleanupRunner } from "./retry-cleanup.ts";
import { SmallEtcd } from "./testing/small-etcd.ts";

const aborted = { signal: AbortSignal.abort() };

for (const [name, status, options, isCancelable, isRetried] of [
  ["an outage", GrpcStatus.Unavailable, {}, true, true],
  ["an aborted release", GrpcStatus.Canceled, aborted, false, true],
  ["an aborted ack", GrpcStatus.Canceled, aborted, true, false],
  ["a denied request", GrpcStatus.PermissionDenied, {}, false, false],
] as const) {
  test(`after ${name}, the outcome says whether the cleanup can still happen`, async () => {
    const { time } = new SmallEtcd();
    const runner = new CleanupRunner(new AbortController().signal, time, { isCancelable });
    const texts = { description: name, message: name };
    let attempts = 0;
    const cleanup = async () => {
      if (++attempts === 1)
        throw new ClientError({ code: "Other", status, outcome: "did not happen", ...texts });
    };
    const outcome = isRetried ? "may have happened" : "did not happen";
    await assert.rejects(runner.run(options, cleanup), { status, outcome });
    await time.advanceSettled(60_000);
    assert.equal(attempts, isRetried ? 2 : 1);
  });
}
