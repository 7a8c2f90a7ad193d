/**
 * Joins a Go member's cluster as a learner. The learner consists of the transport, an in-memory log
 * and a minimal follower that acknowledges entries. It receives a snapshot followed by append
 * messages, stays connected while idle, and is notified of its removal. docs/spec/peer-protocol.md
 * 10.
 *
 * The tests are skipped unless Debian's etcd (3.4) is on PATH.
 */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { Agent, request as httpRequest } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { boundToThisProcess, freePorts, skipWithoutGo34 } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import { CERTIFICATE, KEY } from "../testing/identity.ts";
import { raftMessage, TestMember, type TestMemberOptions } from "../testing/test-member.ts";

const { MsgApp, MsgAppResp, MsgHeartbeat, MsgHeartbeatResp, MsgSnap } = raftpb.MessageType;

/**
 * etcd 3.4 retains this many entries before a snapshot. A follower that lags further needs a
 * snapshot.
 */
const CATCH_UP_ENTRIES = 5_000;
const PUTS = CATCH_UP_ENTRIES + 400;
const BBOLT_MAGIC = 0xed0cdaed;

const skip = skipWithoutGo34("etcd");

/** A Go member and its HTTP gateway. */
class GoMember {
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 64 });
  log = "";

  private constructor(process: ChildProcess, urls: { client: string; peer: string }) {
    this.clientUrl = urls.client;
    this.peerUrl = urls.peer;
    process.stderr!.on("data", (chunk: Buffer) => {
      this.log += chunk.toString();
    });
  }

  /**
   * Starts etcd. If `scheme` is "https", the peer port uses TLS and requires client certificates.
   */
  static async start(t: TestContext, scheme: "http" | "https"): Promise<GoMember> {
    const directory = await mkdtemp(join(tmpdir(), "kvorum-peer-"));
    const [certificate, key] = [join(directory, "peer.pem"), join(directory, "peer.key")];
    await writeFile(certificate, CERTIFICATE);
    await writeFile(key, KEY);
    const tls = [
      "--peer-cert-file",
      certificate,
      "--peer-key-file",
      key,
      "--peer-trusted-ca-file",
      certificate,
      "--peer-client-cert-auth",
    ];
    const [clientPort, peerPort] = await freePorts(2);
    const client = `http://127.0.0.1:${clientPort}`;
    const peer = `${scheme}://127.0.0.1:${peerPort}`;
    const [program, ...words] = boundToThisProcess(["etcd"]);
    const child = spawn(
      program,
      [
        ...words,
        "--name",
        "go",
        "--data-dir",
        join(directory, "data"),
        "--snapshot-count",
        "100",
        "--listen-client-urls",
        client,
        "--advertise-client-urls",
        client,
        "--listen-peer-urls",
        peer,
        "--initial-advertise-peer-urls",
        peer,
        "--initial-cluster",
        `go=${peer}`,
        "--logger",
        "zap",
        // The leader steps down if its only follower is unresponsive for this long. That follower
        // never votes.
        "--heartbeat-interval",
        "100",
        "--election-timeout",
        "5000",
        ...(scheme === "https" ? tls : []),
      ],
      { stdio: ["ignore", "ignore", "pipe"] },
    );
    const member = new GoMember(child, { client, peer });
    t.after(async () => {
      member.#agent.destroy();
      const ended = new Promise((resolve) => child.once("exit", resolve));
      child.kill("SIGKILL");
      await ended;
      await rm(directory, { recursive: true, force: true });
    });
    for (let attempt = 0; ; attempt++) {
      try {
        await member.call("/v3/maintenance/status", {});
        return member;
      } catch (error) {
        if (attempt > 600 || child.exitCode !== null) throw error;
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    }
  }

  call(path: string, body: object): Promise<Record<string, unknown>> {
    return new Promise((resolve, reject) => {
      const sent = httpRequest(
        `${this.clientUrl}${path}`,
        { method: "POST", agent: this.#agent },
        (response) => {
          let text = "";
          response.on("data", (part: Buffer) => {
            text += part.toString();
          });
          response.on("end", () => {
            if (response.statusCode === 200) resolve(JSON.parse(text));
            else reject(new Error(`${path}: ${response.statusCode} ${text}`));
          });
        },
      );
      sent.on("error", reject);
      sent.end(JSON.stringify(body));
    });
  }

  /** Promotes the learner, retrying until the Go leader sees that it has caught up. */
  async promote(id: bigint): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      try {
        await this.call("/v3/cluster/member/promote", { ID: id.toString() });
        return;
      } catch (error) {
        const isTooEarly = String(error).includes("in sync with leader");
        if (attempt > 600 || !isTooEarly) throw error;
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    }
  }

  put(key: string, value: string): Promise<unknown> {
    const base64 = (text: string) => Buffer.from(text).toString("base64");
    return this.call("/v3/kv/put", { key: base64(key), value: base64(value) });
  }
}

/** A minimal follower that keeps its log in memory and responds to the leader. */
class Follower {
  readonly member: TestMember;
  #term = 0;
  /** The log starts after this entry. */
  #base = { index: 0, term: 0 };
  #entries: raftpb.Entry[] = [];
  /**
   * The data of the entries, as strings. Each entry is decoded only once, because repeated decoding
   * could block the event loop, and the streams time out after five seconds.
   */
  readonly values: string[] = [];
  heartbeats = 0;

  constructor(member: TestMember) {
    this.member = member;
    member.receiver.onMessages = (messages) => {
      for (const message of messages) this.#step(message);
    };
    member.receiver.onFinish = async (sink) => {
      const message = member.receiver.snapshots[member.receiver.sinks.indexOf(sink)]!;
      const { index, term } = message.snapshot!.metadata!;
      this.#base = { index, term };
      this.#entries = [];
      this.values.length = 0;
      this.#respond(message, { type: MsgAppResp, index });
    };
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length;
  }

  #termAt(index: number): number | undefined {
    if (index === this.#base.index) return this.#base.term;
    return this.#entries[index - this.#base.index - 1]?.Term;
  }

  #step(message: raftpb.Message): void {
    this.#term = Math.max(this.#term, message.term);
    if (message.type === MsgHeartbeat) {
      this.heartbeats++;
      this.#respond(message, { type: MsgHeartbeatResp, context: message.context });
    } else if (message.type === MsgApp) this.#append(message);
  }

  #append(message: raftpb.Message): void {
    if (message.index < this.#base.index) {
      this.#respond(message, { type: MsgAppResp, index: this.#base.index });
      return;
    }
    if (this.#termAt(message.index) !== message.logTerm) {
      const rejectHint = Math.min(message.index, this.lastIndex);
      this.#respond(message, {
        type: MsgAppResp,
        index: message.index,
        reject: true,
        rejectHint,
        logTerm: this.#termAt(rejectHint) ?? 0,
      });
      return;
    }
    this.#entries.length = this.values.length = message.index - this.#base.index;
    for (const entry of message.entries) {
      assert.equal(entry.Index, this.lastIndex + 1);
      this.#entries.push(entry);
      this.values.push(Buffer.from(entry.Data ?? []).toString("latin1"));
    }
    this.#respond(message, { type: MsgAppResp, index: this.lastIndex });
  }

  #respond(message: raftpb.Message, fields: Partial<raftpb.Message>): void {
    const response = { from: this.member.id, to: message.from, term: this.#term, ...fields };
    this.member.transport.send([raftMessage(response)]);
  }
}

/** Adds a learner to the cluster by its URL, and starts it with the ID that the cluster assigns. */
async function joinAsLearner(
  t: TestContext,
  go: GoMember,
  scheme: "http" | "https",
): Promise<{ learner: TestMember; follower: Follower; goId: bigint }> {
  const [port] = await freePorts(1);
  const url = `${scheme}://127.0.0.1:${port}`;
  const added = await go.call("/v3/cluster/member/add", { peerURLs: [url], isLearner: true });
  const header = added["header"] as { cluster_id: string; member_id: string };
  const goId = BigInt(header.member_id);
  const mutual = { ca: CERTIFICATE, cert: CERTIFICATE, key: KEY };
  const tls: Partial<TestMemberOptions> = {
    tls: () => mutual,
    scheme,
    createServer: (listener) =>
      createTlsServer({ ...mutual, requestCert: true, rejectUnauthorized: true }, listener),
  };
  const learner = await TestMember.start({
    id: BigInt((added["member"] as { ID: string }).ID),
    clusterId: BigInt(header.cluster_id),
    port: port!,
    ...(scheme === "https" ? tls : {}),
  });
  t.after(() => learner.stop());
  const follower = new Follower(learner);
  learner.transport.addPeer(goId, [go.peerUrl]);
  return { learner, follower, goId };
}

/** Waits until the streams in both directions are established. */
function streamsUp(learner: TestMember): Promise<void> {
  return learner.until("all streams are up", () => {
    const { in: incoming, out } = learner.streams;
    return incoming === 2 && out === 2;
  });
}

test("a learner on HttpTransport participates in a Go member's cluster until it is removed", {
  skip,
}, async (t) => {
  const go = await GoMember.start(t, "http");
  for (let done = 0; done < PUTS; done += 64) {
    const batch = Array.from({ length: Math.min(64, PUTS - done) }, (_, i) => done + i);
    await Promise.all(batch.map((i) => go.put(`key-${i}`, `value-${i}`)));
  }

  const { learner, follower, goId } = await joinAsLearner(t, go, "http");
  const { id } = learner;

  // The entries that the learner needs were compacted, so it first receives a snapshot.
  await learner.until(
    "the snapshot has come",
    () => learner.receiver.sinks[0]?.outcome === "finished",
  );
  const database = learner.receiver.sinks[0]!.bytes;
  assert.equal(database.readUInt32LE(16), BBOLT_MAGIC);
  const metadata = learner.receiver.snapshots[0]!.snapshot!.metadata!;
  assert.ok(metadata.index >= PUTS);
  assert.ok(metadata.confState!.learners.includes(id));
  assert.equal(learner.receiver.snapshots[0]!.type, MsgSnap);

  // Until the Go member has also dialled the learner, responses are sent by POST. The POST queue is
  // short, so a burst of appends would overflow it and the peer would be reported as unreachable
  // (pipeline.test.ts).
  await streamsUp(learner);

  // Replicate a single append, and then many concurrent appends.
  await go.put("single", "first-append");
  await learner.until("the append has come", () =>
    follower.values.some((v) => v.includes("first-append")),
  );
  const many = Array.from({ length: 200 }, (_, i) => `many-${i}-${"x".repeat(i * 50)}`);
  await Promise.all(many.map((value, i) => go.put(`many-${i}`, value)));
  await go.put("big", "y".repeat(1_200_000));
  await learner.until(
    "all appends have come",
    () => follower.values.at(-1)?.includes("yyyyyy") === true,
  );
  for (const value of many) assert.ok(follower.values.some((data) => data.includes(value)));
  const { in: incoming, out } = learner.streams;
  assert.deepEqual([incoming, out], [2, 2]);

  // Send the database back to the Go member, which validates and saves it. Raft then discards the
  // snapshot as stale.
  learner.transport.sendSnapshot(
    raftMessage({
      ...learner.receiver.snapshots[0]!,
      from: id,
      to: goId,
    }),
    {
      sizeBytes: database.length,
      read: (offset, length) => database.subarray(offset, offset + length),
      close: () => {},
    },
  );
  await learner.until("it was taken", () => learner.receiver.snapshotReports.length > 0);
  assert.deepEqual(learner.receiver.snapshotReports, [`${goId.toString(16)} finish`]);

  // Stay idle for longer than any read deadline. Probes and heartbeats keep the connections open.
  const beats = follower.heartbeats;
  await new Promise((resolve) => setTimeout(resolve, 9_000));
  assert.ok(follower.heartbeats - beats > 50);
  assert.equal(learner.logger.count("lost TCP"), 0, learner.logger.lines.join("\n"));
  assert.equal(learner.logger.count("prober"), 0, learner.logger.lines.join("\n"));
  assert.ok(learner.observer.total(`round trips ${goId.toString(16)}`) >= 2);
  assert.doesNotMatch(go.log, /prober detected unhealthy|high clock drift|lost TCP streaming/);
  assert.deepEqual(learner.receiver.unreachable, []);
  assert.ok(learner.transport.activeSinceMs(goId) !== null);

  // Once promoted, the member is half of the quorum, so nothing commits without its
  // acknowledgement.
  await go.promote(id);
  await go.put("quorum", "of-two");
  assert.ok(follower.values.some((data) => data.includes("of-two")));

  await go.call("/v3/cluster/member/remove", { ID: id.toString() });
  await learner.until("it knows of its removal", () => learner.receiver.removals > 0);
  assert.equal(learner.logger.count("permanently removed"), learner.receiver.removals);
});

test("a learner on HttpTransport uses mutual TLS with a Go member, in both directions", {
  skip,
}, async (t) => {
  const go = await GoMember.start(t, "https");
  await go.put("before", "joining");
  const { learner, follower } = await joinAsLearner(t, go, "https");
  await streamsUp(learner);
  await learner.until("the log has come", () => follower.values.some((v) => v.includes("joining")));
  await go.promote(learner.id);
  await go.put("quorum", "of-two");
  assert.ok(follower.values.some((data) => data.includes("of-two")));
});
