import assert from "node:assert/strict";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { unreferencedTimers } from "@kvorum/http2";
import { LockedLog, NodeFileSystem } from "@kvorum/storage";
import { hasRestoreMark } from "@kvorum/store";
import { openDatabaseFile } from "../database/database-file.ts";
import { type SampleStore, sampleStore } from "../testing/sample-store.ts";
import { newCluster } from "./new-cluster.ts";
import { checkTargets, restore } from "./restore.ts";

let root: string;
let sample: SampleStore;

before(async () => {
  root = mkdtempSync(join(tmpdir(), "kvorum-restore-"));
  sample = await sampleStore(root);
});
after(() => rmSync(root, { recursive: true, force: true }));

async function restoreTo(
  fileSystem: NodeFileSystem,
  places: { dataDirectory: string; walDirectory: string },
  bumpRevision = 0,
): Promise<void> {
  const url = "http://127.0.0.1:2380";
  const cluster = await newCluster({
    name: "a",
    initialCluster: `a=${url}`,
    token: "t",
    peerUrls: [url],
  });
  const ports = { fileSystem, timers: unreferencedTimers };
  const database = openDatabaseFile(sample.snapshot, ports);
  try {
    await restore(database, {
      ...ports,
      ...places,
      cluster,
      bumpRevision,
      release: null,
      log: () => {},
      onProgress: () => {},
    });
  } finally {
    await database.close();
  }
}

test("restore() renames an external WAL directory into place only after the WAL and data are complete", async () => {
  const dataDirectory = join(root, "restored");
  const walDirectory = join(root, "restored-log");
  const names: string[] = [];
  let doesFail = true;
  class WatchedFileSystem extends NodeFileSystem {
    override rename(paths: { from: string; to: string }): void {
      if (paths.to === walDirectory) {
        const [segment] = readdirSync(paths.from);
        assert.equal(statSync(join(paths.from, segment!)).size, 64_000_000);
        assert.ok(existsSync(join(dataDirectory, "member.tmp/snap/db")));
      }
      if (paths.to === join(dataDirectory, "member") && doesFail) throw new Error("no rename");
      names.push(paths.to);
      super.rename(paths);
    }
  }
  const fileSystem = new WatchedFileSystem();
  const left = readdirSync(root);
  await assert.rejects(restoreTo(fileSystem, { dataDirectory, walDirectory }), /no rename/);
  assert.deepEqual(readdirSync(dataDirectory), []);
  assert.deepEqual(readdirSync(root), [...left, "restored"].sort());
  doesFail = false;
  // A trailing slash, as added by shell completion.
  await restoreTo(fileSystem, { dataDirectory, walDirectory: `${walDirectory}/` });
  assert.deepEqual(names.slice(-2), [walDirectory, join(dataDirectory, "member")]);
  const log = LockedLog.open({ fileSystem, directory: walDirectory, mayRepair: false });
  assert.equal(log.records.snapshots.at(-1)!.index, 1);
  log.close();
});

test("restore() accepts the default WAL directory when it is given explicitly", async () => {
  const dataDirectory = join(root, "named");
  const walDirectory = join(dataDirectory, "member", "wal");
  await restoreTo(new NodeFileSystem(), { dataDirectory, walDirectory });
  assert.deepEqual(readdirSync(join(dataDirectory, "member")).sort(), ["snap", "wal"]);
});

test("restore() rejects a bump that would make the revision inexact", async () => {
  const dataDirectory = join(root, "bumped");
  const places = { dataDirectory, walDirectory: join(dataDirectory, "member", "wal") };
  await assert.rejects(
    restoreTo(new NodeFileSystem(), places, Number.MAX_SAFE_INTEGER),
    /cannot be raised by/,
  );
  assert.ok(!existsSync(join(dataDirectory, "member")));
});

test("a restore replaces the files of a killed one, but not those of a running one", async () => {
  const fileSystem = new NodeFileSystem();
  const dataDirectory = join(root, "killed");
  const places = { dataDirectory, walDirectory: join(dataDirectory, "logs/wal") };
  for (const name of ["member.tmp/snap", "logs/wal.restore.tmp"]) {
    mkdirSync(join(dataDirectory, name), { recursive: true });
    writeFileSync(join(dataDirectory, name, "db"), "partial");
  }
  checkTargets({ fileSystem, ...places });
  writeFileSync(join(dataDirectory, "logs/other"), "");
  assert.throws(() => checkTargets({ fileSystem, ...places }), /not empty/);
  rmSync(join(dataDirectory, "logs/other"));

  // A member must not start an empty cluster after a second failure either.
  await assert.rejects(restoreTo(fileSystem, places, Number.MAX_SAFE_INTEGER), /cannot be raised/);
  assert.deepEqual(readdirSync(join(dataDirectory, "member.tmp")), []);
  mkdirSync(join(dataDirectory, "member.tmp/member"));

  const first = restoreTo(fileSystem, places);
  await assert.rejects(restoreTo(fileSystem, places), /another restore is writing/);
  await first;
  await assert.rejects(restoreTo(fileSystem, places), /not empty/);
  assert.deepEqual(readdirSync(dataDirectory), ["logs", "member"]);
  assert.deepEqual(readdirSync(join(dataDirectory, "member")), ["snap"]);
  assert.equal(readdirSync(places.walDirectory).length, 1);
});

test("restore() marks the store as restored", async () => {
  const fileSystem = new NodeFileSystem();
  const dataDirectory = join(root, "marked");
  await restoreTo(fileSystem, { dataDirectory, walDirectory: join(root, "marked-log") });
  const path = join(dataDirectory, "member/snap/db");
  const database = openDatabaseFile(path, { fileSystem, timers: unreferencedTimers });
  assert.equal(hasRestoreMark(database.view), true);
  await database.close();
});
