import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import type { PeerRelease } from "@kvorum/peer";
import { MemoryFileSystem, StorageError } from "@kvorum/storage";
import { PeerReleaseFile } from "../disk/peer-release-file.ts";
import { recordLog } from "../testing/fakes.ts";
import { PeerReleases } from "./peer-releases.ts";

const KVORUM = { server: "3.7.1", isKvorum: true };

/** Sets up member 1 with peer 2. Each call of `start` is a restart on the same disk. */
function setUp({ clusterVersion = "3.7.0", clientUrls = ["http://a"] } = {}) {
  const fileSystem = new MemoryFileSystem();
  fileSystem.makeDirectory("/data/member");
  const { log: logger, lines } = recordLog();
  const peer = { release: null as PeerRelease | null };
  const list = [1n, 2n].map((id) => ({
    id,
    name: "m",
    peerUrls: [],
    clientUrls,
    isLearner: false,
  }));
  const time = new FakeTime();
  const start = () =>
    new PeerReleases({
      localId: 1n,
      logger,
      timers: time,
      members: { list, clusterVersion, isRemoved: () => false },
      transport: { connectedReleaseOf: () => peer.release },
      requests: { versions: async () => ({ server: "3.7.4", cluster: null, storage: null }) },
      file: new PeerReleaseFile("/data", { fileSystem, logger }),
    });
  return { start, peer, lines, fileSystem, time };
}

const summary = (one: PeerReleases) => [one.hasGo, one.mayHaveGo, one.peerWithoutV2];

test("each connection renews the record, which outlasts the peer's downtime and a restart", () => {
  const { start, peer } = setUp();
  const releases = start();
  for (const [release, expected] of [
    [KVORUM, [false, false, null]],
    [{ server: "3.7.1" }, [true, true, 2n]],
    [{ server: "3.6.17" }, [true, true, 2n]],
    [{ server: "3.5.30" }, [true, true, null]],
  ] as const) {
    peer.release = release;
    releases.connected(2n);
    peer.release = null;
    assert.deepEqual([summary(releases), summary(start())], [expected, expected]);
  }
});

test("a failed save is retried until the member stops", (t) => {
  const { start, peer, fileSystem, time } = setUp();
  const rename = t.mock.method(fileSystem, "rename", () => {
    throw new StorageError("unusable", { action: "rename", path: "kvorum.peers" });
  });
  peer.release = { server: "3.7.1" };
  const [running, stopped] = [start(), start()];
  for (const releases of [running, stopped]) releases.connected(2n);
  peer.release = null;
  stopped.stop();
  time.advance(5000);
  assert.equal(rename.mock.callCount(), 3);
  rename.mock.restore();
  time.advance(5000);
  assert.deepEqual([start().hasGo, time.waitingCount], [true, 0]);
});

test("a version request renews the record", async () => {
  const { start } = setUp();
  await start().query({ id: 2n, peerUrls: [] });
  assert.deepEqual(summary(start()), [true, true, 2n]);
});

test("an unidentified peer is presumed to run Go etcd if the cluster version implies it", () => {
  assert.deepEqual(summary(setUp({ clusterVersion: "3.6.0" }).start()), [true, true, 2n]);
  assert.deepEqual(summary(setUp({ clusterVersion: "3.5.0" }).start()), [true, true, null]);
  assert.deepEqual(summary(setUp().start()), [false, true, null]);
  const neverStarted = setUp({ clusterVersion: "3.0.0", clientUrls: [] });
  assert.deepEqual(summary(neverStarted.start()), [false, false, null]);
});

test("an old patch release is logged once per startup", () => {
  const { start, peer, lines } = setUp();
  peer.release = { server: "3.6.10" };
  for (const releases of [start(), start()]) summary(releases);
  peer.release = { server: "3.6.11" };
  summary(start());
  assert.equal(lines.filter((line) => line.includes("patch release")).length, 2);
});

test("the file format of release 0.4.0 is read", () => {
  const { start, fileSystem } = setUp();
  const json = '[{"id":"2","server":"3.7.4","isKvorum":false,"appliesV2":false}]\n';
  fileSystem.open("/data/member/kvorum.peers", "create").write(0, Buffer.from(json));
  assert.deepEqual(summary(start()), [true, true, 2n]);
});

test("only a Kvorum peer that was identified since startup claims lock keys", () => {
  const { start, peer } = setUp();
  const releases = start();
  peer.release = { server: "3.7.4" };
  assert.equal(releases.allClaimLockKeys, false);
  peer.release = KVORUM;
  assert.equal(releases.allClaimLockKeys, true);
  peer.release = null;
  assert.deepEqual([releases.allClaimLockKeys, start().allClaimLockKeys], [true, false]);
});

test("a corrupt file is logged and treated as empty", () => {
  for (const json of ["", "{}", "[null]", '[{"id":"x","server":"3.7.1"}]']) {
    const { start, lines, fileSystem } = setUp();
    fileSystem.open("/data/member/kvorum.peers", "create").write(0, Buffer.from(json));
    assert.deepEqual(summary(start()), [false, true, null]);
    assert.match(lines.join(), /failed to read the peers' releases/);
  }
});

test("an older Go member is expected during a downgrade, before it has started", () => {
  for (const [clusterVersion, release, expected] of [
    ["3.6.0", KVORUM, true],
    ["3.7.0", { server: "3.7.4" }, false],
    ["3.0.0", KVORUM, false],
    ["3.0.0", { server: "3.5.30" }, true],
  ] as const) {
    const { start, peer } = setUp({ clusterVersion });
    peer.release = release;
    assert.equal(start().mayHaveGoBefore37, expected);
  }
});
