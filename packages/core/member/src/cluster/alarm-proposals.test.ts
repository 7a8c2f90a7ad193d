import assert from "node:assert/strict";
import { test } from "node:test";
import { recordLog } from "../testing/fakes.ts";
import { AlarmProposals } from "./alarm-proposals.ts";

test("exceeding the quota is logged once, not for each rejected write", () => {
  const { log, lines } = recordLog();
  const store = { quotaBytes: 1024, alarms: { hasNoSpace: false } };
  const pending: (() => void)[] = [];
  const alarms = new AlarmProposals({
    id: 1n,
    logger: log,
    store,
    propose: (_request, settled) => pending.push(settled),
  });
  alarms.raiseNoSpace();
  alarms.raiseNoSpace();
  assert.equal(pending.length, 1);
  store.alarms.hasNoSpace = true;
  pending[0]!();
  alarms.raiseNoSpace();
  assert.deepEqual(lines, [
    "warn: message exceeded backend quota; raising alarm: etcdserver: no space",
  ]);
});
