import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { NodeFileSystem, Wal } from "@kvorum/storage";
import { RecordingFileSystem } from "@kvorum/storage/testing";
import { TemporaryDirectory } from "@kvorum/testkit";
import { Replacement } from "../restore/replacement.ts";
import { inspectLog, writeEmptyMember } from "./empty-member.ts";

const identity = { clusterId: 1n, memberId: 2n };

const destinationIn = (path: string, fileSystem = new NodeFileSystem()) => ({
  fileSystem,
  release: null,
  dataDirectory: join(path, "data"),
  walDirectory: join(path, "wal"),
});

function rejoin(destination: ReturnType<typeof destinationIn>, wanted = identity): void {
  using replacement = new Replacement(destination, true);
  replacement.lock();
  if (inspectLog(destination, wanted) === "empty") replacement.commitKeepingLog(1, false);
  else {
    writeEmptyMember(destination.fileSystem, replacement.staged, wanted);
    replacement.commit(Number(wanted.clusterId));
  }
}

test("inspectLog() distinguishes a rejoined WAL from a used one and from another member's", () => {
  using directory = TemporaryDirectory.create({ name: "rejoin" });
  const destination = destinationIn(directory.path);
  const { fileSystem, walDirectory } = destination;
  assert.equal(inspectLog(destination, identity), "other");
  const metadata = etcdserverpb.encodeMetadata({ ClusterID: 1n, NodeID: 2n });
  const wal = Wal.create({ fileSystem, directory: walDirectory, metadata });
  const after = (entries: raftpb.Entry[]) => {
    wal.append({ entries, hardState: { ...raftpb.createHardState(), term: 1 } });
    wal.sync();
    return inspectLog(destination, identity);
  };
  assert.equal(inspectLog(destination, identity), "other");
  assert.equal(after([]), "empty");
  assert.equal(inspectLog(destination, { ...identity, memberId: 3n }), "other");
  assert.equal(inspectLog(destination, { ...identity, clusterId: 3n }), "other");
  assert.equal(after([{ ...raftpb.createEntry(), Index: 1, Term: 1 }]), "used");
  wal.close();
});

test("the hard state and the member directory are durable before they are published", () => {
  using directory = TemporaryDirectory.create({ name: "rejoin" });
  const fileSystem = new RecordingFileSystem(directory.path);
  const destination = destinationIn(directory.path, fileSystem);
  rejoin(destination);
  assert.match(
    fileSystem.operations.join("\n"),
    /sync wal\/.restoring\nsync wal\/.restoring\/\S+\n(.*\n)*sync data\/member.tmp\/member\n(.*\n)*rename to wal\/\S+\.wal\n/,
  );
  fileSystem.operations.length = 0;
  rejoin(destination);
  assert.deepEqual(fileSystem.operations.slice(-2), ["sync wal", "sync data"]);
});

test("a rerun completes a rejoin that was killed after any rename, and keeps a published WAL", () => {
  using directory = TemporaryDirectory.create({ name: "rejoin" });
  const live = join(directory.path, "live");
  mkdirSync(live);
  rejoin(destinationIn(live), { clusterId: 8n, memberId: 9n });
  const copies: string[] = [];
  class CopyingFileSystem extends NodeFileSystem {
    override rename(paths: { from: string; to: string }): void {
      super.rename(paths);
      if (paths.to.includes(".restoring")) return;
      copies.push(join(directory.path, `killed-${copies.length}`));
      cpSync(live, copies.at(-1)!, { recursive: true });
    }
  }
  rejoin(destinationIn(live, new CopyingFileSystem()));

  const states = copies.map((path) => {
    const destination = destinationIn(path);
    const inodes = () =>
      readdirSync(destination.walDirectory)
        .filter((name) => name.endsWith(".wal"))
        .map((name) => statSync(join(destination.walDirectory, name)).ino);
    const [log, before] = [inspectLog(destination, identity), inodes()];
    const starts =
      existsSync(join(path, "data/member")) || !existsSync(join(path, "data/member.tmp"));
    rejoin(destination);
    assert.equal(inspectLog(destination, identity), "empty");
    if (log === "empty") assert.deepEqual(inodes(), before);
    assert.deepEqual(
      readdirSync(destination.dataDirectory).filter((name) => /^(member|replaced)/.test(name)),
      ["member", "replaced-1"],
    );
    assert.ok(existsSync(join(path, "data/member/snap")));
    return `${log} WAL, ${starts ? "starts" : "does not start"}`;
  });
  assert.deepEqual(
    [...new Set(states)],
    ["other WAL, does not start", "empty WAL, does not start", "empty WAL, starts"],
  );
});
