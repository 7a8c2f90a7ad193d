/** `kvorum repair` on the directories of Go etcd. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { dataLayout } from "@kvorum/storage";
import {
  goServer,
  kvorumServer,
  MemberProcess,
  messageOf,
  referenceServer,
  skipWithout,
  TemporaryDirectory,
  testSeeds,
  until,
} from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { goDrill } from "./testing/go-drill.ts";
import { GO_FAULTS } from "./testing/go-faults.ts";
import { connect, recordGoHistory, startGo } from "./testing/go-history.ts";

const VERSIONS = ["3.4", "3.5", "3.6", "3.7"] as const;
const releaseOf = (version: (typeof VERSIONS)[number]) => ({
  version,
  command: (version === "3.4" ? referenceServer() : goServer(version))!,
});
const repair = (directory: string, ...flags: string[]) =>
  runKvorum(["repair", "--data-dir", directory, ...flags]);

for (const [i, version] of VERSIONS.entries()) {
  const skip = skipWithout(version === "3.4" ? "etcd" : `etcd-${version}`);
  test(`Go etcd ${version} serves everything that the plan keeps`, { skip }, async (t) => {
    using directory = TemporaryDirectory.create({ name: "go-repair" });
    const history = await recordGoHistory(releaseOf(version), directory.path, i + 1);
    const { stdout } = await repair(history.directory);
    assert.match(stdout, /Start the member as it is/);
    const failures: string[] = [];
    const outcomes: Record<string, number> = {};
    for (const seed of testSeeds(`${3 * i + 1}-${3 * i + 3}`)) {
      using work = TemporaryDirectory.create({ name: "go-repair" });
      const lines: string[] = [];
      try {
        const outcome = await goDrill(history, seed, work.path, (line) => lines.push(line));
        outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
      } catch (error) {
        failures.push(`KVORUM_SEEDS=${seed}-${seed}`);
        t.diagnostic([failures.at(-1), ...lines, messageOf(error).slice(0, 1500)].join("\n"));
      }
    }
    t.diagnostic(JSON.stringify(outcomes));
    assert.deepEqual(failures, []);
  });
}

test("the guards, the formats and the next steps", {
  skip: skipWithout("etcd", "etcdctl"),
}, async () => {
  using directory = TemporaryDirectory.create({ name: "go-repair" });
  const at = (name: string) => join(directory.path, name);
  const history = await recordGoHistory(releaseOf("3.4"), directory.path, 1);
  const layout = dataLayout(history.directory);
  const foreign = await startGo(history, at("foreign"));
  try {
    using client = await connect(foreign);
    await client.call("KV/Put", { key: Buffer.from("other") });
    assert.match((await repair(at("foreign"))).stderr, /stop it first/);
    assert.match((await repair(at("foreign"), "--wal-dir", at("none"))).stderr, /stop it first/);
    await foreign.stop();
  } finally {
    await foreign.dispose();
  }

  truncateSync(layout.bboltFile);
  assert.match((await runKvorum(["doctor", "--data-dir", layout.path])).stdout, /db is empty/);
  const plan = await repair(layout.path);
  assert.match(
    plan.stdout,
    /snapshot file doesn't exist.*--out NEW_DIRECTORY --target-version 3\.4/s,
  );
  const own = await repair(layout.path, "--apply", "--out", at("own"));
  assert.match(own.stdout, /Authentication is on.*hand-back .* --target-version 3\.4/s);

  const saved = await repair(layout.path, "--apply", "--as-snapshot", "--out", at("saved.db"));
  assert.equal(saved.exit, 0, saved.stderr);
  assert.match(
    (await repair(layout.path, "--as-snapshot", "--out", at("saved.db"))).stderr,
    /exists/,
  );
  execFileSync("etcdctl", ["snapshot", "restore", at("saved.db"), "--data-dir", at("restored")], {
    env: { ...process.env, ETCDCTL_API: "3" },
    stdio: "pipe",
  });
  // The restored database still lists only the former members.
  assert.match((await repair(at("restored"))).stdout, /Start the member as it is/);
  await using restored = await startGo(history, at("restored"));
  using client = await connect(restored);
  const { state, revision } = await client.read();
  assert.deepEqual(state, history.ledger.at(-1)!.state);
  assert.ok(revision > 1e9);

  GO_FAULTS.purged({ ...layout, history });
  assert.match((await repair(layout.path)).stdout, /pass it with --from-snapshot/);
  const unproved = ["--from-snapshot", dataLayout(at("foreign")).bboltFile];
  assert.match((await repair(layout.path, ...unproved)).stdout, /add: --trust-snapshot/);
  const trusted = await repair(layout.path, ...unproved, "--trust-snapshot");
  assert.equal(trusted.exit, 0);
  assert.match(trusted.stdout, /writes up to that index are lost/);

  const content = readFileSync(at("saved.db"));
  await restored.stop();
  assert.match((await repair(at("restored"))).stdout, /Start the member as it is/);
  writeFileSync(at("changed.db"), content.fill(1, content.length - 4));
  assert.match((await repair(layout.path, "--from-snapshot", at("changed.db"))).stderr, /sha256/);
});

test("doctor and repair agree with a startup after Go etcd has run by mistake", {
  skip: skipWithout("etcd-3.5"),
}, async () => {
  await using member = await MemberProcess.start({
    command: kvorumServer()!,
    flags: ["--snapshot-count=1"],
  });
  const { dataDirectory } = member;
  {
    using client = await connect(member);
    // Go etcd panics only if the WAL records a snapshot. The second file proves that for the first.
    const snapshots = () =>
      readdirSync(join(dataDirectory, "member/snap")).filter((name) => /^0.*\.snap$/.test(name));
    await until(async () => {
      await client.call("KV/Put", { key: Buffer.from("key") });
      return snapshots().length >= 2;
    });
  }
  await member.stop();
  await assert.rejects(startGo(releaseOf("3.5"), dataDirectory), /snapshot file doesn't exist/);
  const doctor = () => runKvorum(["doctor", "--data-dir", dataDirectory]);
  assert.equal((await doctor()).exit, 0);
  assert.match((await repair(dataDirectory)).stdout, /Start the member as it is/);
  await member.start();
  await member.stop();

  const { bboltFile } = dataLayout(dataDirectory);
  copyFileSync(`${bboltFile}.empty`, bboltFile);
  truncateSync(bboltFile, 100);
  const advice = /to continue with the newer one/;
  await assert.rejects(member.start(), advice);
  assert.match((await doctor()).stdout.replace(/\s+/g, " "), advice);
  assert.match((await repair(dataDirectory)).stderr, advice);
});
