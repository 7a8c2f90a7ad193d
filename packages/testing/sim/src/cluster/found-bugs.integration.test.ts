/** Regression tests for member bugs found by random runs, each reduced to a minimal scenario. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { readWalSnapshots } from "@kvorum/storage";
import { calmDisk } from "../environment/disk.ts";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { makeCluster } from "../testing/calm-cluster.ts";
import { start } from "../testing/scripted-cluster.ts";
import type { SimulatedMember } from "./cluster.ts";

test("Member stops even if proposals are waiting for a leader", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(2);
    const [a, b] = cluster.members;
    for (const member of cluster.members) cluster.start(member);
    await scheduler.run(10_000);
    assert.equal(cluster.serving().length, 2);
    cluster.crash(b!, "exit");
    await scheduler.run(20_000);
    assert.equal(cluster.leader(), null);
    const outcomes: string[] = [];
    cluster.connect(a!)!.unary(
      "/etcdserverpb.KV/Put",
      etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) }),
      { timeoutMs: null },
      {
        responded: () => outcomes.push("responded"),
        failed: ({ message }) => outcomes.push(message),
        lost: (reason) => outcomes.push(reason),
      },
    );
    await scheduler.run(20_100);
    let hasStopped = false;
    cluster.stop(a!, () => {
      hasStopped = true;
    });
    await scheduler.run(25_000);
    assert.ok(hasStopped);
    assert.deepEqual(outcomes, ["connection closed"]);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Member does not revoke a lease that a new leader renewed while the member was paused", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(3);
    for (const member of cluster.members) cluster.start(member);
    await scheduler.run(10_000);
    const call = async (method: string, request: Uint8Array): Promise<Uint8Array | null> => {
      const result: { response: Uint8Array | null } = { response: null };
      const member = cluster.serving().find(({ life }) => !life!.process.isPaused)!;
      cluster.connect(member)!.unary(
        `/etcdserverpb.${method}`,
        request,
        { timeoutMs: null },
        {
          responded: (response) => {
            result.response = response;
          },
          failed: () => {},
          lost: () => {},
        },
      );
      await scheduler.run(scheduler.nowMs + 500);
      return result.response;
    };
    const ID = 7n;
    await call("Lease/LeaseGrant", etcdserverpb.encodeLeaseGrantRequest({ ID, TTL: 6 }));
    const old = cluster.leader()!;
    cluster.pause(old);
    // The new leader resets the lease's TTL. The old leader still measures the TTL from the time of
    // the grant.
    await scheduler.run(scheduler.nowMs + 6200);
    assert.notEqual(cluster.leader(), old);
    cluster.resume(old);
    await scheduler.run(scheduler.nowMs + 600);
    const request = etcdserverpb.encodeLeaseLeasesRequest({});
    const response = await call("Lease/LeaseLeases", request);
    assert.deepEqual(etcdserverpb.decodeLeaseLeasesResponse(response!).leases, [{ ID }]);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Member aborts a database export promptly and waits for it before stopping", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(1);
    const [a] = cluster.members;
    cluster.start(a!);
    await scheduler.run(5000);
    const { member, life } = a!;
    const { backend } = member!.replica.disk;
    const openView = backend.openView.bind(backend);
    let hasOpenedView = false;
    backend.openView = () => {
      hasOpenedView = true;
      return openView();
    };
    for (let i = 0; i < 100_000; i++) backend.putRevision(1000 + i, 0, false, new Uint8Array(8));
    const outcomes: string[] = [];
    life!.process.deliver(() => {
      member!.replica.maintenance.exportDatabase().then(
        () => outcomes.push("exported"),
        (error: Error) => outcomes.push(error.message),
      );
    });
    while (!hasOpenedView) await scheduler.run(scheduler.nowMs + 0.1);
    cluster.stop(a!, () => outcomes.push("stopped"));
    await scheduler.run(scheduler.nowMs + 5000);
    assert.deepEqual(outcomes, ["etcdserver: server stopped", "stopped"]);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Member rejects a database snapshot from the leader that was corrupted before crash recovery", async () => {
  const undo = setWalDefaults(16_384);
  try {
    const { cluster, scheduler, network } = makeCluster(3, {
      snapshotCount: 10,
      snapshotCatchUpEntries: 5,
      catchUpLogBytes: 0,
      quotaBackendBytes: 0,
    });
    for (const member of cluster.members) cluster.start(member);
    await scheduler.run(10_000);
    const victim = cluster.members.find((member) => member !== cluster.leader())!;
    const others = cluster.members.filter((member) => member !== victim);
    const cut = (how: "cut" | "heal"): void => {
      for (const { name } of others) {
        network[how](name, victim.name);
        network[how](victim.name, name);
      }
    };
    cut("cut");
    const value = new TextEncoder().encode("precious");
    for (let i = 0; i < 60; i++) {
      const request = etcdserverpb.encodePutRequest({ key: new Uint8Array([i + 1]), value });
      const receiver = { responded: () => {}, failed: () => {}, lost: () => {} };
      const connection = cluster.connect(cluster.leader()!)!;
      connection.unary("/etcdserverpb.KV/Put", request, { timeoutMs: null }, receiver);
      await scheduler.run(scheduler.nowMs + 50);
    }
    // Crash when the WAL has the snapshot record but the store has not been replaced yet.
    victim.disk.crashAt = (point) => point === "before replace store";
    cut("heal");
    await scheduler.run(scheduler.nowMs + 10_000, { shouldStop: () => !victim.isUp });
    assert.equal(victim.isUp, false);
    const directory = "/data/member/snap";
    const { files } = victim.disk;
    const name = files
      .fileSystem()
      .list(directory)
      .find((one) => one.endsWith(".snap.db"));
    assert.ok(name !== undefined, "no snapshot database file remains");
    const path = `${directory}/${name}`;
    const offset = Buffer.from(files.peek(path)!).lastIndexOf("precious");
    assert.ok(offset > 0);
    files.damage(path, { offset, mask: 1 });
    victim.disk.damage.changed(path);
    victim.disk.crashAt = () => false;
    cluster.start(victim);
    await scheduler.run(scheduler.nowMs + 5000);
    assert.equal(cluster.counts.damaged, 1, "the corruption was not detected");
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Member leaks no timer if it stops while applying its own removal", async () => {
  const undo = setWalDefaults(65_536);
  try {
    // Vary the delay to cover the whole period from sending the request to the leader until well
    // after the follower has applied the request.
    for (let delayMs = 0; delayMs < 10; delayMs += 0.5) {
      const { cluster, scheduler } = makeCluster(3, { strictReconfigCheck: false });
      for (const member of cluster.members) cluster.start(member);
      await scheduler.run(5000);
      const leader = cluster.leader()!;
      const leaving = cluster.members.find((member) => member !== leader)!;
      const receiver = { responded: () => {}, failed: () => {}, lost: () => {} };
      const request = etcdserverpb.encodeMemberRemoveRequest({ ID: leaving.id });
      const connection = cluster.connect(leader)!;
      connection.unary(
        "/etcdserverpb.Cluster/MemberRemove",
        request,
        { timeoutMs: null },
        receiver,
      );
      await scheduler.run(scheduler.nowMs + delayMs);
      cluster.stop(leaving);
      await scheduler.run(scheduler.nowMs + 2000);
      assert.deepEqual(cluster.violations, [], `stopped after ${delayMs} ms`);
    }
  } finally {
    undo();
  }
});

test("Member fails no writes while transferring leadership to a partitioned member", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler, network } = makeCluster(3);
    for (const member of cluster.members) cluster.start(member);
    await scheduler.run(10_000);
    const leader = cluster.leader()!;
    const [target, follower] = cluster.members.filter((member) => member !== leader);
    for (const { name } of [leader, follower!]) {
      network.cut(name, target!.name);
      network.cut(target!.name, name);
    }
    const outcomes: string[] = [];
    const call = (member: typeof leader, method: string, request: Uint8Array): void => {
      cluster.connect(member)!.unary(
        `/etcdserverpb.${method}`,
        request,
        { timeoutMs: null },
        {
          responded: () => outcomes.push(`${method} responded`),
          failed: ({ message }) => outcomes.push(message),
          lost: (reason) => outcomes.push(reason),
        },
      );
    };
    const moving = etcdserverpb.encodeMoveLeaderRequest({ targetID: target!.id });
    call(leader, "Maintenance/MoveLeader", moving);
    await scheduler.run(scheduler.nowMs + 50);
    const put = etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) });
    call(leader, "KV/Put", put);
    call(follower!, "KV/Put", put);
    await scheduler.run(scheduler.nowMs + 500);
    assert.deepEqual(outcomes, []);
    // Raft aborts the leadership transfer after an election timeout.
    await scheduler.run(scheduler.nowMs + 1500);
    assert.deepEqual(outcomes, ["KV/Put responded", "KV/Put responded"]);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

for (const meanSyncMs of [0.5, 25]) {
  test(`a single member removes a second voter that never started, and the removal survives a crash (syncs of ${meanSyncMs} ms)`, () =>
    removeAbsentVoter(meanSyncMs));
}

async function removeAbsentVoter(meanSyncMs: number): Promise<void> {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(1);
    const [a] = cluster.members;
    a!.disk.settings = { ...calmDisk, meanSyncMs };
    cluster.start(a!);
    await scheduler.run(5000);
    const call = async (method: string, request: Uint8Array): Promise<Uint8Array | string> => {
      let outcome: Uint8Array | string = "no response";
      cluster.connect(a!)!.unary(
        `/etcdserverpb.${method}`,
        request,
        { timeoutMs: null },
        {
          responded: (response) => {
            outcome = response;
          },
          failed: ({ message }) => {
            outcome = message;
          },
          lost: (reason) => {
            outcome = reason;
          },
        },
      );
      await scheduler.run(scheduler.nowMs + 3000);
      return outcome;
    };
    const put = etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) });
    const add = etcdserverpb.encodeMemberAddRequest({ peerURLs: ["http://10.9.9.9:2380"] });
    const added = await call("Cluster/MemberAdd", add);
    assert.ok(added instanceof Uint8Array, String(added));
    const { ID } = etcdserverpb.decodeMemberAddResponse(added).member!;
    const waiting = call("KV/Put", put);
    assert.equal(await waiting, "no response");
    const remove = etcdserverpb.encodeMemberRemoveRequest({ ID });
    const removed = await call("Cluster/MemberRemove", remove);
    assert.ok(removed instanceof Uint8Array, String(removed));
    assert.ok((await call("KV/Put", put)) instanceof Uint8Array);
    cluster.crash(a!, "exit");
    await scheduler.run(scheduler.nowMs + 1000);
    cluster.start(a!);
    await scheduler.run(scheduler.nowMs + 5000);
    assert.ok((await call("KV/Put", put)) instanceof Uint8Array);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
}

test("a member with a stalled backend stops accepting entries at the limit, then catches up", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(3, {
      snapshotCount: 100_000,
      snapshotCatchUpEntries: 5000,
    });
    for (const member of cluster.members) cluster.start(member);
    await scheduler.run(10_000);
    const leader = cluster.leader()!;
    const follower = cluster.members.find((member) => member !== leader)!;
    const { backend, store } = follower.member!.replica.disk;
    const { term } = leader.member!.replica.status;
    const put = async (count: number): Promise<number> => {
      let respondedCount = 0;
      for (let i = 0; i < count; i++) {
        cluster.connect(leader)!.unary(
          "/etcdserverpb.KV/Put",
          etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) }),
          { timeoutMs: null },
          {
            responded: () => respondedCount++,
            failed: ({ message }) => assert.fail(message),
            lost: (reason) => assert.fail(reason),
          },
        );
        await scheduler.run(scheduler.nowMs + 20);
      }
      return respondedCount;
    };
    await put(10);
    const { revision } = store;
    let isBehind = true;
    const bytes = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(backend), "pendingBytes")!;
    Object.defineProperty(backend, "pendingBytes", {
      get: () => (isBehind ? Number.POSITIVE_INFINITY : (bytes.get!.call(backend) as number)),
    });
    // Keep Raft's in-flight window full for several election timeouts.
    assert.equal(await put(1000), 1000);
    assert.equal(store.revision, revision);
    assert.deepEqual([cluster.leader(), leader.member!.replica.status.term], [leader, term]);
    isBehind = false;
    await scheduler.run(scheduler.nowMs + 2000);
    assert.equal(store.revision, leader.member!.store.revision);
    assert.deepEqual([cluster.leader(), leader.member!.replica.status.term], [leader, term]);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Candidate requests votes only after its term is durable", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler, network } = makeCluster(3);
    for (const member of cluster.members) cluster.start(member);
    await scheduler.run(10_000);
    const leader = cluster.leader()!;
    const candidate = cluster.members.find((member) => member !== leader)!;
    const put = etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) });
    const receiver = { responded: () => {}, failed: () => {}, lost: () => {} };
    // After slow syncs, the WAL switches to syncing off the event loop.
    candidate.disk.settings = { ...calmDisk, meanSyncMs: 100 };
    for (let i = 0; i < 8; i++) {
      cluster.connect(leader)!.unary("/etcdserverpb.KV/Put", put, { timeoutMs: null }, receiver);
      await scheduler.run(scheduler.nowMs + 300);
    }
    let claimedTerm = 0;
    network.onSend = ({ type, from, term }) => {
      if (type === MessageType.MsgVote && from === candidate.id) claimedTerm = term;
    };
    const moving = etcdserverpb.encodeMoveLeaderRequest({ targetID: candidate.id });
    const connection = cluster.connect(leader)!;
    connection.unary("/etcdserverpb.Maintenance/MoveLeader", moving, { timeoutMs: null }, receiver);
    const latestMs = scheduler.nowMs + 10_000;
    while (claimedTerm === 0 && scheduler.nowMs < latestMs) {
      await scheduler.run(scheduler.nowMs + 0.1);
    }
    assert.notEqual(claimedTerm, 0, "no votes were requested");
    // Discard all unsynced data.
    candidate.disk.files.powerLossAtRandom = () => candidate.disk.files.powerLoss(() => false);
    cluster.crash(candidate, "power");
    const fileSystem = candidate.disk.files.fileSystem();
    const { hardState } = readWalSnapshots({ fileSystem, directory: "/data/member/wal" });
    assert.ok(hardState!.term >= claimedTerm, `${hardState!.term} of ${claimedTerm} is stored`);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Removed leader rejects a write so that the client can retry on another member", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(3, { strictReconfigCheck: false });
    for (const member of cluster.members) cluster.start(member);
    await scheduler.run(10_000);
    const leader = cluster.leader()!;
    const follower = cluster.members.find((member) => member !== leader)!;
    const outcomes: string[] = [];
    const call = (member: typeof leader, method: string, request: Uint8Array): void => {
      cluster.connect(member)!.unary(
        `/etcdserverpb.${method}`,
        request,
        { timeoutMs: null },
        {
          responded: () => outcomes.push(`${member.name} responds`),
          failed: ({ status, message }) => outcomes.push(`${member.name}: ${status} ${message}`),
          lost: (reason) => outcomes.push(`${member.name}: ${reason}`),
        },
      );
    };
    const remove = etcdserverpb.encodeMemberRemoveRequest({ ID: leader.id });
    call(leader, "Cluster/MemberRemove", remove);
    await scheduler.run(scheduler.nowMs + 100);
    assert.deepEqual(outcomes.splice(0), [`${leader.name} responds`]);
    const put = etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) });
    for (const member of [leader, follower]) call(member, "KV/Put", put);
    await scheduler.run(scheduler.nowMs + 5000);
    assert.deepEqual(outcomes, [
      `${leader.name}: 14 etcdserver: no leader`,
      `${follower.name} responds`,
    ]);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Last member rejects its own removal and keeps serving", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(1, { strictReconfigCheck: false });
    const [a] = cluster.members;
    cluster.start(a!);
    await scheduler.run(5000);
    const outcomes: string[] = [];
    const call = async (method: string, request: Uint8Array): Promise<void> => {
      cluster.connect(a!)!.unary(
        `/etcdserverpb.${method}`,
        request,
        { timeoutMs: null },
        {
          responded: () => outcomes.push(`${method} responded`),
          failed: ({ message }) => outcomes.push(message),
          lost: (reason) => outcomes.push(reason),
        },
      );
      await scheduler.run(scheduler.nowMs + 3000);
    };
    await call("Cluster/MemberRemove", etcdserverpb.encodeMemberRemoveRequest({ ID: a!.id }));
    await call("KV/Put", etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) }));
    assert.deepEqual(outcomes, [
      "etcdserver: re-configuration failed due to not enough started members",
      "KV/Put responded",
    ]);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

const slowDiskSettings = {
  heartbeatIntervalMs: 100,
  electionTimeoutMs: 1000,
  preVote: true,
};

test("Members elect a leader even if each sync takes longer than an election timeout", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(3, slowDiskSettings);
    for (const member of cluster.members) {
      member.disk.settings = { ...calmDisk, meanSyncMs: 2000 };
      cluster.start(member);
    }
    // Bootstrap takes a dozen sequential syncs before the first client is served.
    await scheduler.run(40_000);
    assert.equal(cluster.serving().length, 3);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Renewed leases do not expire while the leader's disk hangs", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(3, slowDiskSettings);
    const setDisk = (member: SimulatedMember, meanSyncMs: number): void => {
      member.disk.settings = { ...calmDisk, meanSyncMs };
    };
    for (const member of cluster.members) {
      setDisk(member, 20);
      cluster.start(member);
    }
    await scheduler.run(10_000);
    const leader = cluster.leader()!;
    const follower = cluster.members.find((member) => member !== leader)!;
    const call = async (member: SimulatedMember, method: string, request: Uint8Array) => {
      const outcome = { hasResponded: false };
      cluster.connect(member)!.unary(
        `/etcdserverpb.${method}`,
        request,
        { timeoutMs: null },
        {
          responded: () => {
            outcome.hasResponded = true;
          },
          failed: () => {},
          lost: () => {},
        },
      );
      await scheduler.run(scheduler.nowMs + 100);
      return outcome;
    };
    const put = etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) });
    const ID = 7n;
    const grant = etcdserverpb.encodeLeaseGrantRequest({ ID, TTL: 8 });
    assert.ok((await call(follower, "Lease/LeaseGrant", grant)).hasResponded);

    setDisk(leader, 200_000);
    await call(follower, "KV/Put", put);
    for (let seconds = 0; seconds < 70; seconds++) {
      follower.member!.replica.leases.renew(ID, () => true).catch(() => {});
      await scheduler.run(scheduler.nowMs + 1000);
    }
    assert.equal(cluster.leader()?.name, leader.name);
    assert.ok(follower.member!.store.lessor.exists(ID));
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Leader with a hung disk picks another transferee if the first one's disk hangs too", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const settings = { ...slowDiskSettings, flowLimits: { earlyEntries: 0 } };
    const { cluster, scheduler } = makeCluster(5, settings);
    for (const member of cluster.members) {
      member.disk.settings = { ...calmDisk, meanSyncMs: 20 };
      cluster.start(member);
    }
    await scheduler.run(10_000);
    const leader = cluster.leader()!;
    const nobody = { responded: () => {}, failed: () => {}, lost: () => {} };
    const put = etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) });
    const write = async (): Promise<void> => {
      cluster.connect(leader)!.unary("/etcdserverpb.KV/Put", put, { timeoutMs: null }, nobody);
      await scheduler.run(scheduler.nowMs + 200);
    };
    for (let i = 0; i < 50; i++) await write();
    const hung = { ...calmDisk, meanSyncMs: 1_000_000 };
    leader.disk.settings = hung;
    await write();
    // There are no further writes, so all followers have the same entries.
    const others = cluster.members.filter((member) => member !== leader);
    const [first] = others.sort((a, b) => (a.member!.id < b.member!.id ? -1 : 1));
    first!.disk.settings = hung;
    await scheduler.run(scheduler.nowMs + 70_000);
    assert.ok(others.slice(1).includes(cluster.leader()!));
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Member serves even if publishing its name exceeds the request size limit", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(1, { maxRequestBytes: 10 });
    cluster.start(cluster.members[0]!);
    await scheduler.run(10_000);
    assert.equal(cluster.serving().length, 1);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Follower stops promptly under continuous writes", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(3, slowDiskSettings);
    for (const member of cluster.members) {
      member.disk.settings = { ...calmDisk, meanSyncMs: 100 };
      cluster.start(member);
    }
    await scheduler.run(10_000);
    const leader = cluster.leader()!;
    const connection = cluster.connect(leader)!;
    const nobody = { responded: () => {}, failed: () => {}, lost: () => {} };
    const put = etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) });
    const writeFor = async (durationMs: number): Promise<void> => {
      for (let passedMs = 0; passedMs < durationMs; passedMs += 20) {
        connection.unary("/etcdserverpb.KV/Put", put, { timeoutMs: null }, nobody);
        await scheduler.run(scheduler.nowMs + 20);
      }
    };
    await writeFor(3000);
    let hasStopped = false;
    cluster.stop(cluster.members.find((member) => member !== leader)!, () => {
      hasStopped = true;
    });
    await writeFor(1000);
    assert.ok(hasStopped);
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

for (const end of ["dies", "vanishes"] as const) {
  test(`Follower holds writes for the next leader when the current leader ${end}`, async () => {
    const undo = setWalDefaults(65_536);
    try {
      const { cluster, scheduler, network } = makeCluster(3, {
        heartbeatIntervalMs: 100,
        electionTimeoutMs: 1000,
      });
      for (const member of cluster.members) cluster.start(member);
      await scheduler.run(10_000);
      const leader = cluster.leader()!;
      const [follower, other] = cluster.members.filter((member) => member !== leader);
      if (end === "dies") cluster.crash(leader, "exit");
      else {
        for (const { name } of [follower!, other!]) {
          network.cut(leader.name, name);
          network.cut(name, leader.name);
        }
      }
      const outcomes: string[] = [];
      const write = async (): Promise<void> => {
        cluster.connect(follower!)!.unary(
          "/etcdserverpb.KV/Put",
          etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) }),
          { timeoutMs: null },
          {
            responded: () => outcomes.push("responded"),
            failed: ({ message }) => outcomes.push(message),
            lost: (reason) => outcomes.push(reason),
          },
        );
        await scheduler.run(scheduler.nowMs + 20);
      };
      // If the leader died, a failed write reveals the closed connection. Otherwise, wait until
      // the follower has missed some heartbeats.
      if (end === "dies") await write();
      else await scheduler.run(scheduler.nowMs + 400);
      for (let i = 0; i < 5; i++) await write();
      assert.deepEqual(outcomes, [], "there is no leader yet");
      await scheduler.run(scheduler.nowMs + 3000);
      assert.deepEqual(outcomes, Array(end === "dies" ? 6 : 5).fill("responded"));
      assert.deepEqual(cluster.violations, []);
    } finally {
      undo();
    }
  });
}

test("Follower fails a write immediately if the leader rejects it due to backpressure", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(3);
    for (const member of cluster.members) cluster.start(member);
    await scheduler.run(10_000);
    const leader = cluster.leader()!;
    const { backend } = leader.member!.replica.disk;
    Object.defineProperty(backend, "pendingBytes", { get: () => Number.POSITIVE_INFINITY });
    const outcomes: string[] = [];
    for (const member of cluster.members) {
      cluster.connect(member)!.unary(
        "/etcdserverpb.KV/Put",
        etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) }),
        { timeoutMs: null },
        {
          responded: () => outcomes.push("responded"),
          failed: ({ message }) => outcomes.push(message),
          lost: (reason) => outcomes.push(reason),
        },
      );
    }
    await scheduler.run(scheduler.nowMs + 100);
    assert.deepEqual(outcomes, Array(3).fill("etcdserver: too many requests"));
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("Adding members concurrently does not break quorum", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = makeCluster(3, { strictReconfigCheck: true });
    for (const member of cluster.members) cluster.start(member);
    await scheduler.run(20_000);
    const leader = cluster.leader()!;
    const outcomes: string[] = [];
    const call = (member: SimulatedMember, method: string, request: Uint8Array): void => {
      cluster.connect(member)!.unary(
        `/etcdserverpb.${method}`,
        request,
        { timeoutMs: null },
        {
          responded: () => outcomes.push(`${method} responded`),
          failed: ({ message }) => outcomes.push(message),
          lost: (reason) => outcomes.push(reason),
        },
      );
    };
    // Either addition alone would be safe. The started members form a majority of five members, but
    // not of six.
    for (const member of [leader, leader, ...cluster.members]) {
      const request = { peerURLs: [cluster.addHost().url], isLearner: false };
      call(member, "Cluster/MemberAdd", etcdserverpb.encodeMemberAddRequest(request));
    }
    await scheduler.run(scheduler.nowMs + 1000);
    assert.equal(leader.member!.replica.disk.store.members.list.length, 5);
    call(leader, "KV/Put", etcdserverpb.encodePutRequest({ key: new Uint8Array([1]) }));
    await scheduler.run(scheduler.nowMs + 1000);
    assert.equal(outcomes.at(-1), "KV/Put responded");
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

test("a member's injected crash is not thrown inside a peer that reads its sync age", async (t) => {
  t.after(setWalDefaults(65_536));
  const { cluster, leader, followers, put, run, stall } = await start();
  const victim = followers[0]!;
  stall(victim, 5000);
  put(leader);
  await run(100);
  const { process } = victim.life!;
  process.dieAfter(1, () => cluster.crash(victim, "exit"));
  assert.deepEqual([leader.life!.transport!.syncAgeMsOf(victim.id), process.isAlive], [0, false]);
});
