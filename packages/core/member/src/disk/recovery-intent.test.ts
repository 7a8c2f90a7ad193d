import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPowerLosses, SimulatedDisk } from "@kvorum/storage/testing";
import { RecoveryIntentFile } from "./recovery-intent.ts";

const intent = {
  clusterId: 1n,
  oldMemberId: 2n,
  newMemberId: 3n,
  name: "a",
  peerUrls: [],
  index: 9,
  term: 4,
};
const fileOn = (disk: SimulatedDisk) => new RecoveryIntentFile(disk.fileSystem(), "/");

test("a recovery intent is written atomically and durably", () =>
  checkPowerLosses({
    prepare: () => {},
    run: (disk) => fileOn(disk).write(intent),
    check: (disk, isComplete) => {
      const found = fileOn(disk).read();
      if (isComplete || found !== null) assert.deepEqual(found, intent);
    },
  }));

test("a removed intent does not return after a power loss, which would replace the log again", () => {
  const disk = new SimulatedDisk();
  fileOn(disk).write(intent);
  fileOn(disk).remove();
  disk.powerLoss(() => false);
  assert.equal(fileOn(disk).read(), null);
});
