import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "@kvorum/base/testing";
import { bool, FlagSet, text } from "@kvorum/command-kit";
import { restoreFlags } from "@kvorum/offline/restore-flags";
import { applyConfigFile, clusterOfVoters } from "./member-settings.ts";

test("voters without distinct names are rejected", async () => {
  for (const [name, message] of [
    ["", /has no name.*\n.*--initial-cluster/],
    ["default", /the same name/],
  ] as const) {
    const voters = ["default", name].map((name, i) => ({
      id: BigInt(i),
      name,
      peerUrls: [`http://localhost:${2380 + i}`],
      clientUrls: [],
      isLearner: false,
    }));
    await assert.rejects(clusterOfVoters(new FlagSet(restoreFlags), voters), message);
  }
});

/** Returns the name, the directories and the peer URLs that a restore would use. */
function settingsFrom(content: string, ...words: string[]): string {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-settings-"));
  try {
    writeFileSync(join(directory, "file"), content);
    const flags = new FlagSet([...restoreFlags, text("config-file", ""), bool("replace", "")]);
    flags.parse([`--config-file=${join(directory, "file")}`, ...words]);
    applyConfigFile(flags, "192.0.2.1");
    const values = ["name", "data-dir", "wal-dir"].map((name) => flags.string(name));
    return [...values, ...flags.list("initial-advertise-peer-urls")].join();
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test("--replace needs a flag for a relative directory that does not exist", () => {
  assert.throws(() => settingsFrom("name: a", "--replace"), / \/.*a\.etcd .*pass --data-dir/);
  assert.throws(() => settingsFrom("data-dir: /d\nwal-dir: w", "--replace"), /pass --wal-dir/);
  assert.match(settingsFrom("name: a"), /^a,a\.etcd,/);
  assert.match(settingsFrom("data-dir: .", "--replace"), /^default,\.,/);
  assert.match(settingsFrom("name: a", "--replace", "--data-dir=new"), /^a,new,/);
});

test("--replace recreates a lost WAL directory if it finds the file's relative data directory", () => {
  const file = "data-dir: .\nwal-dir: lost";
  assert.match(settingsFrom(file, "--replace"), /^default,\.,lost,/);
  assert.throws(() => settingsFrom(file, "--replace", "--data-dir=."), /pass --wal-dir/);
  assert.throws(() => settingsFrom("data-dir: /\nwal-dir: lost", "--replace"), /pass --wal-dir/);
});

test("a file of variables must set the name and the directory, unless flags do", () => {
  const file = '\ufeffETCD_NAME="a"\r\nETCD_LISTEN_PEER_URLS=http://0.0.0.0:7\r\n';
  assert.equal(settingsFrom(`${file}ETCD_DATA_DIR=/d`), "a,/d,,http://192.0.2.1:7");
  assert.match(settingsFrom(file, "--data-dir=/e"), /^a,\/e,/);
  assert.match(settingsFrom(`${file}ETCD_DATA_DIR=/d#1 # disk`), /^a,\/d#1,/);
  assert.throws(() => settingsFrom(file), /does not set data-dir; pass --data-dir/);
  assert.throws(() => settingsFrom(`${file}ETCD_DATA_DIR=/d/$HOST`), /variable; pass --data-dir/);
  assert.throws(() => settingsFrom('# ETCD_NAME="a"\n'), /pass --name\n.*pass --data-dir/);
});

test("a Pod's directories are mapped through its innermost mount", () => {
  const pod = (dataDir: string) => `kind: Pod
spec:
  containers:
    - {name: sidecar}
    - name: etcd
      command: [etcd, --name=a, --data-dir=${dataDir}]
      env: [{name: ETCD_WAL_DIR, value: /data/wal}]
      volumeMounts:
        - {name: disk, mountPath: /data}
        - {name: disk, mountPath: /data/wal/, subPath: log}
        - {name: scratch, mountPath: /data/tmp}
  volumes: [{name: disk, hostPath: {path: /mnt}}, {name: scratch, emptyDir: {}}]`;
  assert.equal(settingsFrom(pod("/data/a")), "a,/mnt/a,/mnt/log,http://localhost:2380");
  for (const unresolved of ["value: /data/$(POD)", "valueFrom: {}"]) {
    const manifest = pod("/data/a").replace("value: /data/wal", unresolved);
    assert.throws(() => settingsFrom(manifest), /variable; pass --wal-dir/);
  }
  for (const path of ["/data/tmp/a", "/database", "data"])
    assert.throws(() => settingsFrom(pod(path)), /not on a hostPath volume; pass --data-dir/);
});

test("a Pod's configuration file is read from the host", (t) => {
  const host = temporaryDirectory(t);
  writeFileSync(join(host, "etcd.yml"), "name: a\ndata-dir: /pod/data");
  const pod = `kind: Pod
spec:
  containers:
    - {args: [--config-file=/pod/etcd.yml], volumeMounts: [{name: disk, mountPath: /pod}]}
  volumes: [{name: disk, hostPath: {path: ${host}}}]`;
  assert.equal(settingsFrom(pod), `a,${host}/data,,http://localhost:2380`);
});
