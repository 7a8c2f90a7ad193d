import assert from "node:assert/strict";
import { test } from "node:test";
import { alarmsOfMetrics, alarmsOfStatus, latestAlarms } from "./alarms.ts";

const NOSPACE = { memberId: "8e9e05c52164694d", alarm: "NOSPACE" };

test("alarms are read from a status response and from metrics", () => {
  const errors = ["etcdserver: no leader", "memberID:10276657743932975437  alarm:NOSPACE "];
  assert.deepEqual(alarmsOfStatus(errors), [NOSPACE]);
  assert.deepEqual(alarmsOfStatus(["alarm:CORRUPT "]), [{ memberId: "0", alarm: "CORRUPT" }]);
  const page = `etcd_debugging_server_alarms{alarm_type="CORRUPT",server_id="1"} 0
etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="8e9e05c52164694d"} 1
`;
  assert.deepEqual(alarmsOfMetrics(page), [NOSPACE]);
});

test("a member that is behind neither hides an alarm nor reports a disarmed one", () => {
  const at = (appliedIndex: number, alarms: (typeof NOSPACE)[] | null) => ({
    alarms,
    values: { appliedIndex },
  });
  assert.deepEqual(latestAlarms([at(1, []), at(2, [NOSPACE]), at(3, null)]), [NOSPACE]);
  assert.deepEqual(latestAlarms([at(1, [NOSPACE]), at(2, [])]), []);
  assert.equal(latestAlarms([at(1, null)]), null);
});
