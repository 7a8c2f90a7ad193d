/**
 * Writes the current release's data directories as fixtures, which later releases must be able to
 * open:
 *
 *     node packages/testing/end-to-end/src/stored-releases/main.ts NAME
 */

import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import {
  HANG_LIMIT_MS,
  kvorumServer,
  MemberProcess,
  repositoryRoot,
  TemporaryDirectory,
  until,
} from "@kvorum/testkit";
import { type Credentials, cluster } from "@kvorum/transport";
import { corrupt } from "../recovery/damage.ts";
import { addExternalNode } from "./external-node.ts";
import { addFailedHost } from "./failed-host.ts";
import { restore, restoreIdOf, setSchema } from "./restored-cluster.ts";
import { enableAuth, putSampleData, putV2Data, ROOT } from "./sample-data.ts";
import { storedContent, v2Store } from "./stored-content.ts";
import {
  clientOf,
  prepareMember,
  RELEASES_FOLDER,
  runProgram,
  unpackData,
} from "./stored-release.ts";

async function writeContent(
  member: MemberProcess,
  path: string,
  credentials: Credentials | null = null,
): Promise<void> {
  using client = clientOf(member, credentials);
  writeFileSync(path, `${(await storedContent(client)).join("\n")}\n`);
}

function pack(member: MemberProcess, archive: string, name: string): void {
  using directory = TemporaryDirectory.create({ name: "release" });
  cpSync(member.dataDirectory, join(directory.path, name), { recursive: true });
  runProgram("tar", ["czf", archive, "-C", directory.path, name]);
}

/** Adds and removes a learner, because a member writes `kvorum.peers` only if it has had a peer. */
async function recordPeer(member: MemberProcess): Promise<void> {
  using client = clientOf(member);
  await using peer = await MemberProcess.prepare({ command: member.command });
  const request = { peerURLs: [peer.peerUrl], isLearner: true };
  const added = await client.unary(cluster.memberAdd, request);
  peer.flags = [
    `--initial-cluster=${member.name}=${member.peerUrl},${peer.name}=${peer.peerUrl}`,
    "--initial-cluster-state=existing",
  ];
  await peer.start();
  const path = join(member.dataDirectory, "member/kvorum.peers");
  await until(async () => existsSync(path), { limitMs: HANG_LIMIT_MS, what: path });
  await client.unary(cluster.memberRemove, { ID: added.member!.ID });
}

/** Makes a stopped member read a corrupt record, so that it marks its store as damaged and exits. */
async function runIntoCorruption(member: MemberProcess): Promise<void> {
  const store = join(member.dataDirectory, "member/snap/kvorum.mdb");
  corrupt(store, "value 299");
  await member.start();
  using client = clientOf(member);
  await assert.rejects(storedContent(client));
  await member.exited;
  assert.ok(existsSync(`${store}.damaged`), member.output);
}

async function writeRelease(folder: string): Promise<void> {
  const command = kvorumServer();
  if (command === null)
    throw new Error("packages/commands/etcd is not built: run npm run build first");
  const member = await prepareMember(command, ["--enable-v2"]);
  try {
    await addFailedHost(member);
    await addExternalNode(member);
    await member.start();
    await recordPeer(member);
    {
      using client = clientOf(member);
      await putSampleData(client);
    }
    await putV2Data(member.clientUrl);
    mkdirSync(folder, { recursive: true });
    const v2 = `${JSON.stringify(await v2Store(member))}\n`;
    for (const kind of ["clean", "crashed"]) writeFileSync(join(folder, `${kind}-v2.json`), v2);
    await writeContent(member, join(folder, "clean.jsonl"));
    await member.stop();
    pack(member, join(folder, "clean.tar.gz"), "clean");

    await member.start();
    {
      using client = clientOf(member);
      await enableAuth(client);
    }
    await writeContent(member, join(folder, "crashed.jsonl"), ROOT);
    const snapshot = join(member.dataDirectory, "..", "snapshot.db");
    const user = `${ROOT.name}:${ROOT.password}`;
    const endpoint = `--endpoints=${member.clientUrl}`;
    const etcdctl = join(repositoryRoot, "bin/etcdctl");
    runProgram(etcdctl, [endpoint, `--user=${user}`, "snapshot", "save", snapshot]);
    writeFileSync(join(folder, "snapshot.db.gz"), gzipSync(readFileSync(snapshot)));
    await member.kill();
    pack(member, join(folder, "crashed.tar.gz"), "crashed");

    restore(member, ["etcdutl", "snapshot", "restore", snapshot]);
    await member.start();
    setSchema(member);
    await writeContent(member, join(folder, "restored.jsonl"), ROOT);
    const restoreId = (await restoreIdOf(member)) ?? assert.fail("the member has no restore ID");
    writeFileSync(join(folder, "restore-id.txt"), `${restoreId}\n`);
    await member.stop();
    pack(member, join(folder, "restored.tar.gz"), "restored");

    unpackData(join(folder, "clean.tar.gz"), member);
    await runIntoCorruption(member);
    pack(member, join(folder, "damaged.tar.gz"), "damaged");
  } finally {
    await member.dispose();
  }
}

const [name, ...rest] = process.argv.slice(2);
if (name === undefined || rest.length > 0 || !/^[\w.-]+$/.test(name) || /^\.+$/.test(name)) {
  console.error("usage: main.ts NAME, the release that the data is of, such as 0.3.0");
  process.exitCode = 2;
} else {
  const folder = join(RELEASES_FOLDER, name);
  if (existsSync(folder)) {
    console.error(`${folder} is there already: stored releases are never written again`);
    process.exitCode = 1;
  } else {
    await writeRelease(folder);
    console.log(`wrote ${folder}`);
  }
}
