import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import {
  freePorts,
  HANG_LIMIT_MS,
  kvorumServer,
  MemberProcess,
  repositoryRoot,
  StartError,
  TemporaryDirectory,
} from "@kvorum/testkit";

const command = kvorumServer()!;

async function run(program: string, ...args: readonly string[]): Promise<string> {
  const path = join(repositoryRoot, "bin", program);
  return (await promisify(execFile)(path, args, { timeout: HANG_LIMIT_MS })).stdout;
}

function post(member: MemberProcess, path: string, request: object): Promise<Response> {
  return fetch(`${member.clientUrl}/v3/${path}`, { method: "POST", body: JSON.stringify(request) });
}

async function call<Result>(member: MemberProcess, path: string, request: object): Promise<Result> {
  const response = await post(member, path, request);
  const body = await response.text();
  assert.equal(response.status, 200, body);
  return JSON.parse(body) as Result;
}

const key = btoa("k");
const put = (member: MemberProcess) => call(member, "kv/put", { key, value: btoa("v") });
const range = (member: MemberProcess) =>
  call<{ header: { member_id: string }; count?: string }>(member, "kv/range", { key });

async function freeUrl(scheme: string): Promise<string> {
  return `${scheme}://127.0.0.1:${(await freePorts(1))[0]}`;
}

async function assertStartFails(member: MemberProcess, message: RegExp): Promise<void> {
  await assert.rejects(member.start(), (error) => {
    assert.ok(error instanceof StartError);
    assert.equal(error.exit?.code, 1, error.message);
    assert.match(error.output, message);
    return true;
  });
}

/** Prepares an in-memory member whose `--initial-cluster` also lists `first`. */
function prepareSecond(
  first: MemberProcess,
  peerUrl: string,
  state: "new" | "existing",
): Promise<MemberProcess> {
  const flags = [
    "--in-memory",
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${first.name}=${first.peerUrl},m2=${peerUrl}`,
    `--initial-cluster-state=${state}`,
  ];
  return MemberProcess.prepare({ command, name: "m2", flags });
}

async function addMember(to: MemberProcess, peerUrl: string, isLearner: boolean): Promise<string> {
  // A member ID is a hash of the peer URL and the current second, and a removed ID is rejected.
  await sleep(1001 - (Date.now() % 1000));
  const request = { peerURLs: [peerUrl], isLearner };
  return (await call<{ member: { ID: string } }>(to, "cluster/member/add", request)).member.ID;
}

test("etcd --in-memory writes no data, and restarts empty under a new ID", async () => {
  await using member = await MemberProcess.start({ command, flags: ["--in-memory"] });
  await put(member);
  const before = await range(member);
  assert.equal(before.count, "1");
  assert.match(member.output, /nothing is durable/);
  assert.match(member.output, /--data-dir is ignored because of --in-memory/);
  await member.restart();
  const after = await range(member);
  assert.equal(after.count, undefined);
  assert.notEqual(after.header.member_id, before.header.member_id);
  assert.deepEqual(readdirSync(member.dataDirectory), []);
});

test("etcd --in-memory rejects conflicting flags before it contacts a discovery service", async () => {
  let connections = 0;
  await using service = createServer((socket) => {
    connections++;
    socket.destroy();
  });
  await once(service.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(service.address() as AddressInfo).port}`;
  for (const [name, ...flags] of [
    ["memory-mlock", "--memory-mlock"],
    ["force-new-cluster", "--force-new-cluster"],
    ["proxy", "--proxy=on"],
    ["discovery", "--initial-cluster=", `--discovery=${url}/token`],
    [
      "discovery-token",
      "--initial-cluster=",
      "--discovery-token=t",
      `--discovery-endpoints=${url}`,
    ],
  ]) {
    await using member = await MemberProcess.prepare({ command, flags: ["--in-memory", ...flags] });
    await assertStartFails(member, new RegExp(`--in-memory cannot be combined with --${name}\\b`));
  }
  assert.equal(connections, 0);
});

test("a snapshot of an in-memory member can be restored to a data directory", async () => {
  using directory = TemporaryDirectory.create({ name: "in-memory-snapshot" });
  const file = join(directory.path, "backup.db");
  await using source = await MemberProcess.start({ command, flags: ["--in-memory"] });
  await put(source);
  await run("etcdctl", `--endpoints=${source.clientUrl}`, "snapshot", "save", file);
  await using restored = await MemberProcess.prepare({ command });
  await run(
    "etcdutl",
    "snapshot",
    "restore",
    file,
    `--data-dir=${restored.dataDirectory}`,
    "--name=m1",
    `--initial-cluster=m1=${restored.peerUrl}`,
    `--initial-advertise-peer-urls=${restored.peerUrl}`,
  );
  await restored.start();
  assert.equal((await range(restored)).count, "1");
});

test("etcd --in-memory --auto-tls serves TLS and removes its keys at shutdown", async () => {
  using temporary = TemporaryDirectory.create({ name: "in-memory-tls" });
  const keyDirectories = () => readdirSync(temporary.path).filter((name) => /auto-tls/.test(name));
  const url = await freeUrl("https");
  await using member = await MemberProcess.start({
    command: { ...command, argv: ["env", `TMPDIR=${temporary.path}`, ...command.argv] },
    flags: ["--in-memory", "--auto-tls"],
    furtherClientUrls: [url],
  });
  await put(member);
  const flags = [`--endpoints=${url}`, "--insecure-skip-tls-verify", "--command-timeout=30s"];
  assert.equal(await run("etcdctl", ...flags, "get", "k"), "k\nv\n");
  assert.equal(keyDirectories().length, 1);
  await member.stop();
  assert.deepEqual([keyDirectories(), readdirSync(member.dataDirectory)], [[], []]);
});

test("an in-memory member cannot rejoin under its old ID, as a learner or as a voter", async () => {
  await using first = await MemberProcess.start({ command });
  await put(first);
  const peerUrl = await freeUrl("http");
  await using second = await prepareSecond(first, peerUrl, "existing");
  const assertCannotRejoin = async (id: string) => {
    await second.kill();
    const rejection = `member ${BigInt(id).toString(16)} has already been bootstrapped`;
    await assertStartFails(second, new RegExp(rejection));
  };

  const learnerId = await addMember(first, peerUrl, true);
  await second.start();
  await assertCannotRejoin(learnerId);

  await call(first, "cluster/member/remove", { ID: learnerId });
  const voterId = await addMember(first, peerUrl, true);
  await second.start();
  // Promotion is rejected until the leader knows that the learner has caught up.
  for (;;) {
    const response = await post(first, "cluster/member/promote", { ID: voterId });
    const body = await response.text();
    if (response.ok) break;
    assert.match(body, /in sync with leader/);
  }
  const { header, count } = await range(second);
  assert.deepEqual([header.member_id, count], [voterId, "1"]);
  await assertCannotRejoin(voterId);
});

test("an in-memory member cannot start as one of several voters", async () => {
  await using first = await MemberProcess.start({ command });
  const peerUrl = await freeUrl("http");
  await addMember(first, peerUrl, false);
  await using joining = await prepareSecond(first, peerUrl, "existing");
  await assertStartFails(joining, /cannot join as a voter/);
  await using initial = await prepareSecond(first, peerUrl, "new");
  await assertStartFails(initial, /cannot bootstrap a cluster together with others/);
});
