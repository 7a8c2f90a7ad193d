import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcRoutes } from "@kvorum/http2";
import { LocalCall } from "./local-call.ts";

test("an open call reports that its sender has half-closed or reset the connection", () => {
  const routes = new GrpcRoutes();
  routes.unary("/test.Service/Write", () => {});
  for (const [state, expected] of [
    [undefined, false],
    [{ isGone: false, mayHaveLeft: false }, false],
    [{ isGone: false, mayHaveLeft: true }, true],
    [{ isGone: true, mayHaveLeft: false }, true],
  ] as const) {
    const call = new LocalCall(routes.find("/test.Service/Write")!, {
      peer: { address: "", tlsCommonName: null },
      sender: state && { ...state, markDeferred() {} },
      metadata: () => undefined,
    });
    assert.equal(call.mayHaveLeft, expected, JSON.stringify(state));
  }
});
