import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "./member.ts";
import { peerServices } from "./peer-services.ts";

test("only a member that starts from a snapshot reports a substitute for an undecided cluster version", () => {
  const reported = (index: number, cluster: string | null, storage: string) => {
    const member = {
      versions: { server: "3.7.0", cluster, storage },
      disk: { snapshot: { index } },
    };
    return peerServices(member as Member, async () => {}).versions().cluster;
  };
  assert.equal(reported(3, null, "3.6.0"), "3.6.0");
  assert.equal(reported(3, null, ""), "3.0.0");
  assert.equal(reported(3, "3.5.0", "3.6.0"), "3.5.0");
  assert.equal(reported(0, null, "3.6.0"), null);
});
