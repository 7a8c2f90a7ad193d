import assert from "node:assert/strict";
import { test } from "node:test";
import { errorTable, GrpcStatus } from "@kvorum/proto";
import { problemOfCall } from "./problems.ts";

test("429 and 503 are reserved for writes that had no effect", () => {
  for (const { status, text } of Object.values(errorTable)) {
    const problem = problemOfCall(status, text, "write");
    if ([429, 503].includes(problem.status)) assert.equal(problem.outcome, "did not happen", text);
  }
});

test("a write with an unexpected error may have happened, unlike a rejected write or a read", () => {
  assert.equal(problemOfCall(GrpcStatus.Internal, "unexpected", "write").status, 504);
  assert.equal(problemOfCall(GrpcStatus.DeadlineExceeded, "timed out", "write").status, 504);
  assert.equal(problemOfCall(GrpcStatus.Internal, "unexpected", "read").status, 503);
  assert.equal(problemOfCall(GrpcStatus.Unavailable, "rejected", "write").status, 503);
});
