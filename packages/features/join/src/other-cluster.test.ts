import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterApi } from "./cluster-api.ts";
import { reportOtherCluster } from "./other-cluster.ts";

test("a stray member in a shared --join list causes no error on the bootstrap member", async (t) => {
  t.mock.method(ClusterApi.prototype, "status", async () => ({ header: { clusterId: 2n } }));
  const errorsOf = async (name: string) => {
    const error = t.mock.fn();
    await reportOtherCluster({
      config: { name },
      flags: {
        join: [{ text: "http://127.0.0.1:1" }],
        "join-bootstrap-member": "first",
        "join-cacert": "",
        "join-cert": "",
        "join-key": "",
        "join-user": "",
      },
      log: { error, info: assert.fail },
      replica: { clusterId: 1n, members: () => [{}] },
      stopping: new AbortController().signal,
    } as never);
    return error.mock.callCount();
  };
  assert.equal(await errorsOf("first"), 0);
  assert.equal(await errorsOf("second"), 1);
});
