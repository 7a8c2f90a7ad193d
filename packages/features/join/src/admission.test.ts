import assert from "node:assert/strict";
import { test } from "node:test";
import { readMetrics } from "@kvorum/feature-kit";
import type { etcdserverpb } from "@kvorum/proto";
import type { FirstStartHost } from "@kvorum/server/extension";
import { Admission } from "./admission.ts";
import type { ClusterApi } from "./cluster-api.ts";
import type { Flags } from "./flags.ts";
import { TransientError } from "./join-error.ts";

type Member = etcdserverpb.Member;

const peerUrl = (host: string) => `http://${host}:2380`;

function started(id: number, name: string): Member {
  const clientURLs = [`http://${name}:2379`];
  return { ID: BigInt(id), name, peerURLs: [peerUrl(name)], clientURLs, isLearner: false };
}

/**
 * A fake cluster with the members a, b and c. Its clock advances only when the joining process
 * sleeps.
 */
class FakeCluster {
  members = [started(10, "a"), started(11, "b"), started(12, "c")];
  nowMs = 0;
  /** Each change, with its time in seconds. */
  readonly changes: string[] = [];
  isDown: (name: string) => boolean = () => false;
  /** The member that responds at its client URL even if its peer URL is down. */
  firewalled = "";
  leader = "a";
  /** Whether member `from` has a peer connection to member `to`. */
  isConnected = (_from: string, to: string): boolean => !this.isDown(to);
  /** Returns the ID in the metrics at a member's client URL. */
  idAt = (member: Member): bigint => member.ID;
  /** Called after each change. It can throw to simulate a lost response or a crash. */
  afterChange = (): void => {};

  join({ name = "d", url = peerUrl(name), replaces = "" }: Record<string, string> = {}) {
    const ignore = (): void => {};
    const host = {
      config: { name, initialAdvertisePeerUrls: [{ text: url }] },
      flags: {
        join: ["a", "c"].map((member) => ({ text: `http://${member}:2379` })),
        "join-replace": replaces,
        "join-replace-after": 60_000,
      },
      log: { info: ignore, warn: ignore },
      clock: { monotonicMs: () => this.nowMs },
      timers: {
        after: (delayMs: number, callback: () => void) => {
          this.nowMs += delayMs;
          assert.ok(this.nowMs < 3_600_000, "still waiting after an hour");
          queueMicrotask(callback);
          return { cancel: ignore };
        },
      },
      peers: {
        members: async ([first]: string[]) => {
          const member = this.members.find(({ peerURLs }) => peerURLs[0] === first)!;
          if (member.name === "" || this.isDown(member.name)) throw new Error("connection refused");
          return { clusterId: 1n };
        },
      },
    };
    const call = async ({ path }: { path: string }, request: Partial<Member>, urls?: string[]) => {
      if (path.endsWith("List")) {
        const responder = this.members.find(
          ({ name, clientURLs }) => name === this.firewalled && urls?.includes(clientURLs[0]!),
        );
        return { header: { clusterId: 1n, memberId: responder?.ID }, members: this.members };
      }
      if (path.endsWith("Remove")) {
        this.members = this.members.filter(({ ID }) => ID !== request.ID);
      } else {
        const added = { ID: 99n, name: "", clientURLs: [], peerURLs: [], isLearner: false };
        this.members = [...this.members, { ...added, ...request }];
      }
      this.changes.push(`${path.split("/Member")[1]} at ${this.nowMs / 1000}`);
      this.afterChange();
      return {};
    };
    const metrics = async (url: string) => {
      const member = this.members.find(({ clientURLs }) => clientURLs.includes(url));
      if (member === undefined || this.isDown(member.name)) throw new Error("connection refused");
      const id = this.idAt(member).toString(16);
      const links = this.members.map(
        ({ ID, name }) =>
          `etcd_network_active_peers{Local="${id}",Remote="${ID.toString(16)}"} ${Number(this.isConnected(member.name, name))}`,
      );
      const isLeader = `etcd_server_is_leader ${Number(member.name === this.leader)}`;
      return readMetrics([`etcd_server_id{server_id="${id}"} 1`, isLeader, ...links].join("\n"));
    };
    const api = { call, metrics } as unknown as ClusterApi;
    return new Admission(host as unknown as FirstStartHost<Flags>, api, false).run();
  }
}

test("a joiner adds itself as a learner, and reuses that record after a restart", async () => {
  const cluster = new FakeCluster();
  for (let start = 0; start < 2; start++) {
    const { members } = cluster;
    assert.deepEqual(await cluster.join(), {
      kind: "existing",
      clusterId: 1n,
      members: start === 0 ? cluster.members : members,
      memberId: 99n,
    });
  }
  assert.deepEqual(cluster.changes, ["Add at 0"]);
  assert.equal(cluster.members.at(-1)?.isLearner, true);
});

test("a replacement makes each change once, despite a crash or a lost response after it", async () => {
  for (const failure of [new Error("killed"), new TransientError("timeout")]) {
    const cluster = new FakeCluster();
    cluster.isDown = (name) => name === "c";
    cluster.afterChange = () => {
      throw failure;
    };
    const join = () => cluster.join({ replaces: "c" });
    if (!(failure instanceof TransientError)) {
      await assert.rejects(join(), failure);
      await assert.rejects(join(), failure);
    }
    await join();
    assert.equal(cluster.changes.length, 2);
    assert.equal(cluster.changes[0], "Remove at 60");
    assert.deepEqual(
      cluster.members.map(({ ID }) => ID),
      [10n, 11n, 99n],
    );
  }
});

test("a member can be replaced under its old name and URL, or by its ID", async () => {
  for (const options of [{ name: "c", replaces: "c" }, { replaces: "c" }, { replaces: "b" }]) {
    const cluster = new FakeCluster();
    cluster.members = [started(1, "a"), started(2, "x"), started(0xb, "c")];
    cluster.isDown = (name) => name === "c";
    await cluster.join(options);
    assert.deepEqual(cluster.changes, ["Remove at 60", "Add at 60"]);
  }
});

test("a member that responds within the 60 s is not removed", async () => {
  const cluster = new FakeCluster();
  cluster.isDown = (name) => name === "c" && cluster.nowMs < 59_000;
  await assert.rejects(cluster.join({ replaces: "c" }), /member c \(c\) is running/);
  assert.deepEqual(cluster.changes, []);
});

test("a member that responds only at a --join URL is not removed", async () => {
  const cluster = new FakeCluster();
  cluster.isDown = (name) => name === "c";
  cluster.firewalled = "c";
  await assert.rejects(cluster.join({ replaces: "c" }), /member c \(c\) is running/);
  assert.deepEqual(cluster.changes, []);
});

test("a member that only the joiner cannot reach is not removed", async () => {
  for (const [leader, connected] of [
    ["a", "a"],
    ["a", "b"],
    ["c", "b"],
  ] as const) {
    const cluster = new FakeCluster();
    cluster.isDown = (name) => name === "c";
    cluster.leader = leader;
    cluster.isConnected = (from) => from === connected;
    await assert.rejects(cluster.join({ replaces: "c" }), {
      name: "JoinError",
      message: RegExp(`member c \\(c\\) does not respond .* member ${connected} .* is connected`),
    });
    assert.deepEqual(cluster.changes, []);
  }
});

test("a member is not removed until the leader's own metrics can be read", async () => {
  const cluster = new FakeCluster();
  cluster.isDown = (name) => name === "c";
  // The leader of another cluster responds at the leader's URL.
  cluster.idAt = ({ ID, name }) => (name === "a" && cluster.nowMs < 90_000 ? 0xffn : ID);
  await cluster.join({ replaces: "c" });
  assert.deepEqual(cluster.changes, ["Remove at 90", "Add at 90"]);
});

test("the 60 s count only while a majority responds", async () => {
  const cluster = new FakeCluster();
  const isOutage = () => cluster.nowMs >= 50_000 && cluster.nowMs < 100_000;
  cluster.isDown = (name) => name === "c" || (name === "b" && isOutage());
  await cluster.join({ replaces: "c" });
  assert.deepEqual(cluster.changes, ["Remove at 160", "Add at 160"]);
});

test("a joiner that cannot reach the peer URLs does not add itself", async () => {
  const cluster = new FakeCluster();
  cluster.isDown = () => cluster.nowMs < 30_000;
  await cluster.join();
  assert.deepEqual(cluster.changes, ["Add at 30"]);
});

test("mistakes are reported before anything is changed", async () => {
  for (const [options, message] of [
    [{ name: "c" }, /already uses this peer URL.*add --join-replace=c/],
    [{ name: "a", url: peerUrl("d") }, /already has this name/],
    [{ name: "a", url: peerUrl("d"), replaces: "c" }, /already has this name/],
    [{ url: peerUrl("localhost"), replaces: "c" }, /cannot reach the peer URL/],
    [{ replaces: "cc" }, /no member has the name or ID "cc"; unresponsive members: c \(c\)/],
  ] as const) {
    const cluster = new FakeCluster();
    cluster.isDown = (name) => name === "c";
    await assert.rejects(cluster.join(options), message);
    assert.deepEqual(cluster.changes, []);
  }
  const cluster = new FakeCluster();
  cluster.members = [started(1, "a"), { ...started(2, "b"), name: "a" }];
  await assert.rejects(
    cluster.join({ replaces: "a" }),
    /matches several members: a \(1\), a \(2\)/,
  );
});
