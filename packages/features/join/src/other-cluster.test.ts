import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ClusterApi } from "./cluster-api.ts";
import { checkOtherCluster } from "./other-cluster.ts";

test("another cluster at a --join URL stops only a member that never had a peer and is not the bootstrap member", async (t) => {
  t.mock.method(ClusterApi.prototype, "status", async () => ({ header: { clusterId: 2n } }));
  const check = async (name: string, hasRemovedMembers = false, ownUrl = "http://127.0.0.1:2") => {
    const error = t.mock.fn();
    const reason = await checkOtherCluster({
      config: { name, advertiseClientUrls: [{ text: ownUrl }] },
      flags: {
        join: [{ text: "http://127.0.0.1:1" }],
        "join-bootstrap-member": "first",
        "join-cacert": "",
        "join-cert": "",
        "join-key": "",
        "join-user": "",
      },
      log: { error, info: assert.fail },
      replica: { clusterId: 1n, members: () => [{}], hasRemovedMembers },
      stopping: new AbortController().signal,
    } as never);
    await setImmediate();
    return { exits: reason !== null, errors: error.mock.callCount() };
  };
  assert.deepEqual(await check("first"), { exits: false, errors: 0 });
  assert.deepEqual(await check("second"), { exits: true, errors: 1 });
  assert.deepEqual(await check("second", true), { exits: false, errors: 1 });
  // Startup does not wait for the member's own URL, which responds only after this check.
  assert.deepEqual(await check("second", false, "http://127.0.0.1:1"), { exits: false, errors: 1 });
});
