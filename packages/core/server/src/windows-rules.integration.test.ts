/** Runs a cluster on real LMDB, with a file system that rejects what Windows rejects. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readdirSync, rmSync } from "node:fs";
import { connect } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts, until } from "@kvorum/base/testing";
import { systemClock, unreferencedTimers as timers } from "@kvorum/http2";
import { etcdserverpb, GrpcStatus } from "@kvorum/proto";
import { lmdbEngine } from "@kvorum/storage";
import { WindowsFileSystem } from "@kvorum/storage/testing";
import { Logger } from "@kvorum/telemetry";
import { type RunningServer, startServer } from "./server.ts";
import { testConfig } from "./testing/test-server.ts";

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const ALL_KEYS = { key: base64("k"), range_end: base64("l") };
const VALUE = base64("v".repeat(20_000));

class Member {
  readonly fileSystem = new WindowsFileSystem();
  readonly failures: unknown[] = [];
  readonly dataDir = mkdtempSync(join(tmpdir(), "kvorum-windows-rules-"));
  snapshotsCount = 0;
  readonly #flags: readonly string[];
  readonly #isolated: Set<bigint>;
  #server: RunningServer | null = null;
  #id = 0n;

  constructor(flags: readonly string[], isolated: Set<bigint>) {
    this.#flags = flags;
    this.#isolated = isolated;
  }

  get #url(): string {
    return `http://127.0.0.1:${this.#server!.clientPorts[0]}`;
  }

  /** An isolated member receives no messages. */
  set isIsolated(isIsolated: boolean) {
    if (isIsolated) this.#isolated.add(this.#id);
    else this.#isolated.delete(this.#id);
  }

  async start(): Promise<void> {
    const { fileSystem } = this;
    const write = (line: string): void => {
      if (line.includes('"applied snapshot"')) this.snapshotsCount++;
    };
    const sinks = [{ write, flush() {}, close() {} }];
    this.#server = await startServer(
      testConfig({ dataDir: this.dataDir, flags: this.#flags }),
      Logger.create({ level: "info", format: "json", sinks, clock: systemClock }),
      {
        clock: systemClock,
        timers,
        storage: {
          fileSystem,
          engine: lmdbEngine({ fileSystem, timers, nowMs: () => performance.now() }),
        },
        peers: {
          requests: (inner) => inner,
          transport: (id, inner) => {
            this.#id = id;
            const send = inner.send.bind(inner);
            inner.send = (messages) => send(messages.filter(({ to }) => !this.#isolated.has(to)));
            return inner;
          },
        },
      },
    );
    void this.#server.failure.then((error) => this.failures.push(error));
  }

  async stop(): Promise<void> {
    await this.#server?.stop();
    this.#server = null;
  }

  async call(path: string, body: object = {}) {
    const init = { method: "POST", body: JSON.stringify(body) };
    return JSON.parse(await (await fetch(`${this.#url}/v3/${path}`, init)).text());
  }

  /** Starts a gRPC call without reading its response. The result reads it, and returns its status. */
  async stall(t: TestContext, path: string, request: Uint8Array) {
    const session = connect(this.#url);
    t.after(() => session.destroy());
    const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
    const stream = session.request({ ...headers, te: "trailers" });
    stream.end(Buffer.concat([Buffer.of(0, 0, 0, 0, request.length), request]));
    await once(stream, "response");
    return async () => {
      const [trailers] = await once(stream.resume(), "trailers");
      return [Number(trailers["grpc-status"]), decodeURIComponent(trailers["grpc-message"] ?? "")];
    };
  }
}

async function startCluster(t: TestContext) {
  const peers = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
  const isolated = new Set<bigint>();
  const members = peers.map((peer, index) => {
    const flags = [
      `--name=m${index}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=${peers.map((url, at) => `m${at}=${url}`).join()}`,
      "--snapshot-count=20",
      "--snapshot-catchup-entries=5",
      "--catch-up-log-bytes=1",
    ];
    return new Member(flags, isolated);
  });
  const alive = setInterval(() => {}, 1000);
  t.after(async () => {
    await Promise.all(members.map((member) => member.stop()));
    for (const { dataDir } of members) rmSync(dataDir, { recursive: true });
    clearInterval(alive);
  });
  await Promise.all(members.map((member) => member.start()));
  const statuses = await Promise.all(members.map((member) => member.call("maintenance/status")));
  const leader = members[statuses.findIndex(({ leader, header }) => leader === header.member_id)]!;
  let keysCount = 0;
  return {
    members,
    leader,
    follower: members.find((member) => member !== leader)!,
    /** Writes new keys, and retries each until it is acknowledged. */
    async write(count: number): Promise<void> {
      for (let i = 0; i < count; i++) {
        const request = { key: base64(`k${keysCount++}`), value: VALUE };
        await until(async () => (await leader.call("kv/put", request)).header !== undefined);
      }
    },
    async assertAgreement(): Promise<void> {
      const hashes = new Set();
      for (const member of members) {
        const count = async () =>
          (await member.call("kv/range", { ...ALL_KEYS, count_only: true })).count;
        await until(async () => (await count()) === String(keysCount));
        hashes.add((await member.call("maintenance/hashkv")).hash);
        assert.deepEqual(member.failures, []);
      }
      assert.equal(hashes.size, 1);
    },
  };
}

const options = { skip: WindowsFileSystem.skip };
const SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot";

test("writes survive defragmentations, snapshots and restarts", options, async (t) => {
  const { members, follower, write, assertAgreement } = await startCluster(t);
  let isWriting = true;
  const writer = async (): Promise<void> => {
    while (isWriting) await write(1);
  };
  const writers = Promise.all([writer(), writer()]);
  try {
    for (let round = 0; round < 2; round++) {
      const { snapshotsCount } = follower;
      await follower.stop();
      await write(100);
      await follower.start();
      await until(() => follower.snapshotsCount > snapshotsCount);
      for (const member of members) {
        assert.equal((await member.call("maintenance/defragment")).message, undefined);
      }
    }
  } finally {
    isWriting = false;
    await writers;
  }
  await assertAgreement();
  await Promise.all(members.map((member) => member.stop()));
  await Promise.all(members.map((member) => member.start()));
  await assertAgreement();
  for (const { fileSystem, dataDir } of members) {
    assert.deepEqual(fileSystem.rejected, []);
    const names = readdirSync(join(dataDir, "member/snap"));
    assert.deepEqual(
      names.filter((name) => name.includes("tmp")),
      [],
    );
  }
});

test(
  "a blocked defragmentation names its cause, and the member keeps serving",
  options,
  async (t) => {
    const { leader, follower, write, assertAgreement } = await startCluster(t);
    await write(200);
    const finishDownload = await leader.stall(t, SNAPSHOT, new Uint8Array(0));
    const descriptor = openSync(join(follower.dataDir, "member/snap/kvorum.mdb"), "r");
    const [download, program] = await Promise.all([
      leader.call("maintenance/defragment"),
      follower.call("maintenance/defragment"),
      write(10),
    ]);
    closeSync(descriptor);
    assert.equal(download.code, GrpcStatus.FailedPrecondition);
    assert.match(download.message, /^etcdserver: a snapshot transfer or a long read is using/);
    assert.match(program.message, /^etcdserver: another program has the database file open/);
    assert.deepEqual(await finishDownload(), [GrpcStatus.OK, ""]);
    await assertAgreement();
  },
);

test(
  "an incoming snapshot interrupts a stalled download, while a stalled range completes from memory",
  options,
  async (t) => {
    const { follower, write, assertAgreement } = await startCluster(t);
    await write(400);
    await assertAgreement();
    const range = etcdserverpb.encodeRangeRequest({
      key: Buffer.from("k"),
      rangeEnd: Buffer.from("l"),
    });
    const finishDownload = await follower.stall(t, SNAPSHOT, new Uint8Array(0));
    const finishRange = await follower.stall(t, "/etcdserverpb.KV/Range", range);
    const { snapshotsCount } = follower;
    follower.isIsolated = true;
    await write(100);
    follower.isIsolated = false;
    await until(() => follower.snapshotsCount > snapshotsCount);
    assert.deepEqual(await finishDownload(), [
      GrpcStatus.Unavailable,
      "etcdserver: a snapshot from the leader has replaced the database",
    ]);
    assert.deepEqual(await finishRange(), [GrpcStatus.OK, ""]);
    await assertAgreement();
  },
);
