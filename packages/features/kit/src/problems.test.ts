import assert from "node:assert/strict";
import { test } from "node:test";
import { errorTable, GrpcStatus } from "@kvorum/proto";
import { problemOfWireError } from "./problems.ts";

test("429 and 503 are reserved for writes that had no effect", () => {
  for (const { status, text } of Object.values(errorTable)) {
    const problem = problemOfWireError(status, text, "write");
    if ([429, 503].includes(problem.status)) assert.equal(problem.outcome, "did not happen", text);
  }
});

test("a write with an unexpected error may have happened, unlike a rejected write or a read", () => {
  assert.equal(problemOfWireError(GrpcStatus.Internal, "unexpected", "write").status, 504);
  assert.equal(problemOfWireError(GrpcStatus.DeadlineExceeded, "timed out", "write").status, 504);
  assert.equal(problemOfWireError(GrpcStatus.Internal, "unexpected", "read").status, 503);
  assert.equal(problemOfWireError(GrpcStatus.Unavailable, "rejected", "write").status, 503);
});
