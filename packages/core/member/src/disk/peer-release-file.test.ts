import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPowerLosses, type SimulatedDisk } from "@kvorum/storage/testing";
import { PeerReleaseFile } from "./peer-release-file.ts";

const releases = (server: string) => new Map([[1n, { server, isKvorum: true }]]);
const fileOn = (disk: SimulatedDisk) =>
  new PeerReleaseFile("/", { fileSystem: disk.fileSystem(), logger: { warn: () => {} } });

function prepare(disk: SimulatedDisk): void {
  disk.fileSystem().makeDirectory("/member");
  fileOn(disk).write(releases("old"));
}

test("write() replaces the peers' releases atomically and durably", () =>
  checkPowerLosses({
    prepare,
    run: (disk) => fileOn(disk).write(releases("new")),
    check: (disk, isComplete) =>
      assert.match(fileOn(disk).read().get(1n)?.server ?? "", isComplete ? /new/ : /old|new/),
  }));

test("update() makes the peers' releases durable in the background", () =>
  checkPowerLosses({
    prepare,
    run: (disk) => {
      fileOn(disk).update(releases("new"));
      return new Promise(setImmediate);
    },
    check: (disk, isComplete) => {
      const found = fileOn(disk).read();
      if (isComplete) assert.deepEqual(found, releases("new"));
    },
  }));
