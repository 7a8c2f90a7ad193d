/** The valid range of each setting is tested in rfc9113-frames.test.ts. */

import assert from "node:assert/strict";
import { GrpcRoutes } from "../grpc/routes.ts";
import { DATA, settings, windowUpdate } from "../testing/frames.ts";
import { test } from "../testing/leak-checked-test.ts";
import { ServerHarness } from "../testing/server-harness.ts";

test("PeerSettings caps outgoing DATA frames at 64 KiB even if the peer allows more", () => {
  const routes = new GrpcRoutes();
  routes.unary("/test.Page/Get", (_request, call) => call.respond(new Uint8Array(200_000)));
  const harness = new ServerHarness({ routes });
  harness.send(settings([4, 1_000_000], [5, 0xff_ffff]), windowUpdate(0, 1_000_000));
  harness.request(1, "/test.Page/Get");
  const sizes = harness.seen
    .filter(({ type }) => type === DATA)
    .map(({ payload }) => payload.length);
  assert.deepEqual(sizes, [65_536, 65_536, 65_536, 200_005 - 3 * 65_536]);
});
