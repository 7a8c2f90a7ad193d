/**
 * Tests the errors that an operator sees if the store is corrupt or cannot be opened, and the
 * store's routine log lines.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  type ClusterMember,
  clusterPrograms,
  HANG_LIMIT_MS,
  skipWithoutPrograms,
  until,
  withCluster,
} from "@kvorum/testkit";
import { fatalLine } from "./process-exit.ts";

const skip = skipWithoutPrograms(["kvorum"]);
const VALUE = "a value to corrupt";

function withMember(flags: string[], body: Parameters<typeof withCluster<void>>[1]): Promise<void> {
  return withCluster({ programs: clusterPrograms(["kvorum"]), flags }, body);
}

function storePath(member: ClusterMember): string {
  return join(member.dataDirectory, "member/snap/kvorum.mdb");
}

async function put(member: ClusterMember, key: string, value: string): Promise<void> {
  const client = await member.control();
  await client.invoke("KV/Put", { key: Buffer.from(key), value: Buffer.from(value) });
}

function logged(member: ClusterMember, level: string, message: string): Promise<void> {
  const line = new RegExp(`^\\{"level":"${level}".*"msg":"${message}"`, "m");
  return until(async () => line.test(member.output), { limitMs: HANG_LIMIT_MS, what: message });
}

async function assertStopsWithAdvice(member: ClusterMember, reason: RegExp): Promise<void> {
  assert.deepEqual(await member.exited, { code: 1, signal: null });
  const line: Record<string, unknown> = { ...fatalLine(member.output) };
  assert.match(String(line.error), reason);
  assert.equal(line["corrupt-file"], storePath(member));
  assert.match(String(line.hint), /kvorum repair --data-dir /);
}

test("a truncated store is rejected with advice and left unchanged", { skip }, () =>
  withMember([], async ({ members }) => {
    const member = members[0]!;
    await put(member, "large", "x".repeat(500_000));
    await member.stop();
    const truncated = readFileSync(storePath(member)).subarray(0, 400_000);
    writeFileSync(storePath(member), truncated);
    member.launch();
    await assertStopsWithAdvice(member, /the file is truncated/);
    assert.ok(readFileSync(storePath(member)).equals(truncated));
  }),
);

test("a leader with a corrupt record stops before a new member has its snapshot", { skip }, () =>
  withMember(["--snapshot-count", "5", "--snapshot-catchup-entries", "1"], async (cluster) => {
    const leader = cluster.members[0]!;
    for (let i = 0; i < 10; i++) await put(leader, `key${i}`, i === 0 ? VALUE : "");
    // No further write is needed to trigger the snapshot.
    await logged(leader, "info", "saved snapshot to disk");
    await leader.stop();
    const content = readFileSync(storePath(leader), "latin1");
    writeFileSync(storePath(leader), content.replaceAll(VALUE, VALUE.toUpperCase()), "latin1");
    leader.launch();
    await leader.serving();
    const learner = await cluster.addMember(leader.command, { isLearner: true });
    await assertStopsWithAdvice(leader, /does not match its checksum/);
    await logged(learner, "warn", "failed to save incoming database snapshot");
    assert.doesNotMatch(learner.output, /saved database snapshot/);
  }),
);

test("the quota determines how much address space a member needs", { skip }, () =>
  withMember(["--quota-backend-bytes", "100000000"], async ({ members }) => {
    const member = members[0]!;
    await member.stop();
    member.place = {
      ...member.place,
      launcher: ["sh", "-c", 'ulimit -v 16777216; exec "$@"', "sh"],
    };
    member.launch();
    await member.serving();
    await (await member.control()).invoke("Maintenance/Defragment", {});
    await member.stop();
    member.flags = ["--quota-backend-bytes", String(32 * 2 ** 30)];
    member.launch();
    assert.deepEqual(await member.exited, { code: 1, signal: null });
    assert.match(String(fatalLine(member.output).error), /kvorum\.mdb.*address space.*--quota/);
  }),
);

test("defragmentation at startup logs what etcd logs", { skip }, () =>
  withMember(["--bootstrap-defrag-threshold-megabytes", "1"], async ({ members }) => {
    const member = members[0]!;
    await logged(member, "info", "Skipping defragmentation");
    for (let i = 0; i < 4; i++) await put(member, "key", "x".repeat(1_000_000));
    // Values that are compacted before their first commit never take space in the file.
    await until(async () => (await member.status(HANG_LIMIT_MS)).dbSize > 4_000_000, {
      limitMs: HANG_LIMIT_MS,
      what: "the values are committed",
    });
    await (await member.control()).invoke("KV/Compact", { revision: 5, physical: true });
    await member.stop();
    member.launch();
    await logged(member, "info", "defragmenting");
    await logged(member, "info", "finished defragmenting directory");
    assert.match(readFileSync(join(storePath(member), "../db.README"), "utf8"), /snapshot save/);
  }),
);
