import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { eventually, newDirectory, run, startMember } from "./support.mjs";

const restoring = ({ identity, name, peerUrl }) => [
  ...identity,
  `--initial-cluster=${name}=${peerUrl}`,
];

test("a backup to a directory is verified, and restored over the old data", async (t) => {
  const archive = pathToFileURL(newDirectory()).href;
  const member = await startMember(t, `--backup-url=${archive}`, "--backup-segment-interval=1s");
  await member.fill(50);
  await eventually(() => run("kvorum", "backup", "now", member.endpoint));
  const revision = await member.fill(100);
  const from = `--from=${archive}`;
  const exported = `${newDirectory()}/export.db`;
  await eventually(() =>
    run("kvorum", "backup", "export", from, `--revision=${revision}`, exported),
  );
  await member.kill();
  await run("kvorum", "backup", "verify", from);
  const target = [`--data-dir=${member.dataDir}`, "--replace", ...restoring(member)];
  await run("kvorum", "backup", "restore", from, ...target);
  assert.equal(await (await member.start()).count(), 100);
});

test("a snapshot is saved and restored, and the offline commands accept the result", async (t) => {
  const member = await startMember(t);
  await member.fill(50);
  const directory = newDirectory();
  const snapshot = `${directory}/snapshot.db`;
  await run("etcdctl", member.endpoint, "snapshot", "save", snapshot);
  await run("etcdutl", "hashkv", `${member.dataDir}/member/snap/kvorum.mdb`);
  await member.kill();
  member.dataDir = `${directory}/restored`;
  const dataDir = `--data-dir=${member.dataDir}`;
  await run("etcdutl", "snapshot", "restore", snapshot, dataDir, ...restoring(member));
  await run("etcdutl", "defrag", dataDir);
  assert.equal(await (await member.start()).count(), 50);
  await member.kill();
  await run("etcdutl", "defrag", dataDir);
  await run("kvorum", "repair", dataDir);
  await run("etcdutl", "hand-back", dataDir, `--output-dir=${directory}/go`);
  member.dataDir = `${directory}/go`;
  assert.equal(await (await member.start()).count(), 50);
});

test("kvorum repair rebuilds a member that has lost its WAL", async (t) => {
  // Under Wine, a killed member leaves a file of 1.5 times the quota, which the repair would search.
  const member = await startMember(t, "--quota-backend-bytes=16777216");
  await member.fill(50);
  // A snapshot commits the store.
  await run("etcdctl", member.endpoint, "snapshot", "save", `${newDirectory()}/snapshot.db`);
  await member.kill();
  rmSync(`${member.dataDir}/member/wal`, { recursive: true });
  const out = `${newDirectory()}/repaired`;
  await run("kvorum", "repair", `--data-dir=${member.dataDir}`, "--apply", `--out=${out}`);
  member.dataDir = out;
  assert.equal(await (await member.start()).count(), 50);
});
