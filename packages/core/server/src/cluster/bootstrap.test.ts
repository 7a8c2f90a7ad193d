import assert from "node:assert/strict";
import { test } from "node:test";
import { FakePeerRequests, fakeMember, recordLog } from "@kvorum/member/testing";
import type { PeerMembership, PeerVersions } from "@kvorum/peer";
import { parseServerUrls } from "../config/server-url.ts";
import { decideBootstrap } from "./bootstrap.ts";
import { clusterTokenHashOf, newBootstrap, unfinishedBootstrap } from "./founding.ts";
import type { BootstrapConfig } from "./peer-membership.ts";

interface Fixture {
  readonly requests: FakePeerRequests;
  readonly lines: string[];
  readonly decide: (config: BootstrapConfig) => ReturnType<typeof decideBootstrap>;
}

function createFixture(hosts: { readonly [name: string]: string } = {}): Fixture {
  const requests = new FakePeerRequests();
  const { log, lines } = recordLog();
  const resolveHost = async (name: string): Promise<string> => {
    const address = hosts[name];
    if (address === undefined) throw new Error("no such host");
    return address;
  };
  return {
    requests,
    lines,
    decide: (config) => decideBootstrap(config, { requests, resolveHost, log }),
  };
}

function settings(fields: Partial<BootstrapConfig> & { own: string }): BootstrapConfig {
  return {
    name: "a",
    initialAdvertisePeerUrls: parseServerUrls(fields.own),
    initialCluster: "a=http://127.0.0.1:1,b=http://127.0.0.1:2,c=http://127.0.0.1:3",
    initialClusterState: "new",
    initialClusterToken: "etcd-cluster",
    electionTimeoutMs: 1000,
    maxLearners: 1,
    ...fields,
  };
}

const initial = settings({ own: "http://127.0.0.1:1" });
const joiner = settings({ own: "http://127.0.0.1:1", initialClusterState: "existing" });

test("newBootstrap() derives the same IDs as etcd for a single default member", () => {
  const bootstrap = newBootstrap({
    name: "default",
    initialCluster: "default=http://localhost:2380",
    initialClusterToken: "etcd-cluster",
  });
  assert.equal(bootstrap.memberId, 0x8e9e05c52164694dn);
  assert.equal(bootstrap.clusterId, 0xcdf818194e3a8c32n);
});

test("newBootstrap() gives all initial members the same cluster, sorted by ID", () => {
  const [a, b] = ["a", "b"].map((name) => newBootstrap({ ...initial, name }));
  assert.equal(a!.clusterId, b!.clusterId);
  assert.deepEqual(a!.members, b!.members);
  assert.notEqual(a!.memberId, b!.memberId);
  const ids = a!.members.map(({ id }) => id);
  assert.deepEqual(
    ids,
    [...ids].sort((x, y) => (x < y ? -1 : 1)),
  );
  const other = newBootstrap({ ...initial, initialClusterToken: "x" });
  assert.notEqual(other.clusterId, a!.clusterId);
});

test("unfinishedBootstrap() returns null instead of throwing if the settings do not bootstrap a cluster", () => {
  assert.deepEqual(unfinishedBootstrap(initial), newBootstrap(initial));
  assert.equal(unfinishedBootstrap(joiner), null);
  for (const initialCluster of ["", "a", "a=http://h", "a=http://127.0.0.1:1/", "b=http://h:1"]) {
    assert.equal(unfinishedBootstrap({ ...initial, initialCluster }), null, initialCluster);
  }
});

test("decideBootstrap() queries each unresponsive peer once, with a one-second timeout", async () => {
  const { requests, decide, lines } = createFixture();
  assert.deepEqual(await decide(initial), newBootstrap(initial));
  assert.deepEqual(requests.requested, [
    "members http://127.0.0.1:2",
    "members http://127.0.0.1:3",
  ]);
  assert.deepEqual(requests.timeoutsMs, [1000, 1000]);
  assert.deepEqual(lines, []);
});

test("decideBootstrap() sends no requests for a single-member cluster", async () => {
  const { requests, decide } = createFixture();
  await decide(settings({ own: "http://127.0.0.1:1", initialCluster: "a=http://127.0.0.1:1" }));
  assert.deepEqual(requests.requested, []);
});

test("decideBootstrap() rejects a member that has already been bootstrapped", async () => {
  const { requests, decide, lines } = createFixture();
  const { memberId: ID, clusterId } = newBootstrap(initial);
  let clientURLs = ["http://127.0.0.1:9"];
  requests.responses.set("http://127.0.0.1:3", {
    members: () => ({ clusterId, members: [fakeMember({ ID, clientURLs })] }),
  });
  assert.equal(await decide(initial), null);
  const rejection = `member ${ID.toString(16)} has already been bootstrapped`;
  assert.deepEqual(lines, [
    `error: bootstrap failed: ${rejection}`,
    `fatal: failed to bootstrap the member: ${rejection}`,
  ]);
  clientURLs = [];
  assert.notEqual(await decide(initial), null);
});

test("decideBootstrap() rejects a bootstrapped member even if the first peer is not yet aware of it", async () => {
  const { requests, decide } = createFixture();
  const { memberId: ID, clusterId } = newBootstrap(initial);
  const respond = (clientURLs: string[]) => ({
    members: () => ({ clusterId, members: [fakeMember({ ID, clientURLs })] }),
  });
  requests.responses.set("http://127.0.0.1:2", respond([]));
  requests.responses.set("http://127.0.0.1:3", respond(["http://127.0.0.1:9"]));
  assert.equal(await decide(initial), null);
});

test("decideBootstrap() rejects settings that conflict with the initial cluster", async () => {
  const rejections: readonly (readonly [Partial<BootstrapConfig>, string])[] = [
    [{ name: "x" }, `couldn't find local name "x" in the initial cluster configuration`],
    [
      { initialCluster: "a=http://127.0.0.1:1,b=http://127.0.0.1:1" },
      "initial cluster a=http://127.0.0.1:1,b=http://127.0.0.1:1 has duplicate url",
    ],
    [
      { initialCluster: "a=http://127.0.0.1:4,b=http://127.0.0.1:2" },
      "--initial-cluster has a=http://127.0.0.1:4 but missing from " +
        "--initial-advertise-peer-urls=http://127.0.0.1:1 " +
        '(resolved urls: "http://127.0.0.1:1" != "http://127.0.0.1:4")',
    ],
    [
      { initialCluster: "a=http://127.0.0.1:1,a=http://127.0.0.1:4,b=http://127.0.0.1:2" },
      "--initial-cluster has a=http://127.0.0.1:4 but missing from " +
        "--initial-advertise-peer-urls=http://127.0.0.1:1 " +
        '(len(["http://127.0.0.1:1"]) != len(["http://127.0.0.1:1" "http://127.0.0.1:4"]))',
    ],
    [
      { initialCluster: "a=http://127.0.0.1:4,b=http://127.0.0.1:4" },
      "--initial-cluster has a=http://127.0.0.1:4 but missing from " +
        "--initial-advertise-peer-urls=http://127.0.0.1:1 " +
        '(resolved urls: "http://127.0.0.1:1" != "http://127.0.0.1:4")',
    ],
    [
      {
        initialClusterState: "existing",
        initialCluster: "a=http://127.0.0.1:4,b=http://127.0.0.1:4",
      },
      "initial cluster a=http://127.0.0.1:4,b=http://127.0.0.1:4 has duplicate url",
    ],
    [
      { initialAdvertisePeerUrls: parseServerUrls("http://127.0.0.1:1,http://127.0.0.1:4") },
      "--initial-advertise-peer-urls has http://127.0.0.1:4 but missing from " +
        "--initial-cluster=a=http://127.0.0.1:1,a=http://127.0.0.1:4",
    ],
  ];
  for (const [fields, rejection] of rejections) {
    const { decide, lines, requests } = createFixture();
    assert.equal(await decide({ ...initial, ...fields }), null);
    assert.deepEqual(lines, [
      `error: bootstrap failed: ${rejection}`,
      `fatal: failed to bootstrap the member: ${rejection}`,
    ]);
    assert.deepEqual(requests.requested, []);
  }
  const { decide, lines } = createFixture();
  assert.equal(await decide({ ...initial, initialCluster: "a=http://h" }), null);
  assert.deepEqual(lines, [
    "fatal: failed to bootstrap the member: error setting up initial cluster: " +
      'URL address does not have the form "host:port": http://h',
  ]);
});

test("decideBootstrap() accepts different host names that resolve to the same address", async () => {
  const initialCluster = "a=http://one:1,b=http://two:2";
  const own = "http://127.0.0.1:1";
  const { decide } = createFixture({ one: "127.0.0.1" });
  assert.notEqual(await decide(settings({ own, initialCluster })), null);
});

test("decideBootstrap() names the URL whose host does not resolve", async () => {
  const initialCluster = "a=http://one:1,b=http://two:2";
  const requested = createFixture();
  assert.equal(
    await rejectionOf(requested, settings({ own: "http://uno:1", initialCluster })),
    "--initial-cluster has a=http://one:1 but missing from --initial-advertise-peer-urls=" +
      'http://uno:1 (failed to resolve "http://uno:1" (no such host))',
  );
});

const CLUSTER_ID = 0xcdf818194e3a8c32n;

/** Simulates a cluster of members a (10), b (20) and c (30), in which a has not started. */
function runningCluster(requests: FakePeerRequests, change: Partial<PeerMembership> = {}): void {
  const membership: PeerMembership = {
    clusterId: CLUSTER_ID,
    members: [
      fakeMember({ ID: 10n, peerURLs: ["http://127.0.0.1:1"] }),
      fakeMember({ ID: 20n, name: "b", peerURLs: ["http://127.0.0.1:2"] }),
      fakeMember({ ID: 30n, name: "c", peerURLs: ["http://127.0.0.1:3"] }),
    ],
    ...change,
  };
  answerAs(requests, membership, { server: "3.7.1", cluster: "3.7.0", storage: "3.7.0" });
}

function answerAs(
  requests: FakePeerRequests,
  membership: PeerMembership,
  versions: PeerVersions,
): void {
  for (const port of [2, 3]) {
    requests.responses.set(`http://127.0.0.1:${port}`, {
      members: () => membership,
      versions: () => versions,
      isDowngradeEnabled: () => false,
    });
  }
}

async function rejectionOf(requested: Fixture, config: BootstrapConfig = joiner): Promise<string> {
  assert.equal(await requested.decide(config), null);
  const bootstrap = requested.lines.find((line) => line.startsWith("error: bootstrap failed: "));
  const rejection = bootstrap?.slice("error: bootstrap failed: ".length);
  assert.equal(requested.lines.at(-1), `fatal: failed to bootstrap the member: ${rejection}`);
  return rejection!;
}

test("decideBootstrap() adopts the IDs of the cluster that the member joins", async () => {
  const { requests, decide, lines } = createFixture();
  runningCluster(requests);
  const bootstrap = await decide(joiner);
  assert.deepEqual(bootstrap, {
    kind: "join",
    memberId: 10n,
    clusterId: CLUSTER_ID,
    members: [
      { id: 10n, name: "", peerUrls: ["http://127.0.0.1:1"] },
      { id: 20n, name: "b", peerUrls: ["http://127.0.0.1:2"] },
      { id: 30n, name: "c", peerUrls: ["http://127.0.0.1:3"] },
    ],
  });
  assert.deepEqual(requests.requested, [
    "members http://127.0.0.1:2",
    "members http://127.0.0.1:2",
    "members http://127.0.0.1:3",
    "versions http://127.0.0.1:2",
    "versions http://127.0.0.1:3",
  ]);
  assert.equal(requests.timeoutsMs[3], 7000);
  assert.deepEqual(lines, []);
});

test("decideBootstrap() rejects a join if any peer reports that the member has already started", async () => {
  const requested = createFixture();
  runningCluster(requested.requests);
  const started = fakeMember({
    ID: 10n,
    name: "a",
    peerURLs: ["http://127.0.0.1:1"],
    clientURLs: ["http://127.0.0.1:9"],
  });
  requested.requests.responses.set("http://127.0.0.1:3", {
    ...requested.requests.responses.get("http://127.0.0.1:3"),
    members: () => ({ clusterId: CLUSTER_ID, members: [started] }),
  });
  assert.equal(await rejectionOf(requested), "member a has already been bootstrapped");
});

test("decideBootstrap() matches members by resolved address and ignores advertised URLs when joining", async () => {
  const { requests, decide } = createFixture({ two: "127.0.0.1" });
  runningCluster(requests);
  requests.responses.set("http://two:2", requests.responses.get("http://127.0.0.1:2")!);
  const initialCluster = "a=http://127.0.0.1:1,b=http://two:2,c=http://127.0.0.1:3";
  const bootstrap = await decide({
    ...joiner,
    initialCluster,
    initialAdvertisePeerUrls: parseServerUrls("http://10.0.0.9:9"),
  });
  assert.equal(bootstrap?.memberId, 10n);
});

test("decideBootstrap() joins even if other members' names no longer resolve", async () => {
  const { requests, decide } = createFixture();
  const urls = ["http://one:1", "http://gone:2", "http://127.0.0.1:3"];
  runningCluster(requests, {
    members: urls.map((url, index) => fakeMember({ ID: BigInt(index + 1), peerURLs: [url] })),
  });
  const initialCluster = `b=${urls[1]},c=${urls[2]},a=${urls[0]}`;
  assert.equal((await decide({ ...joiner, initialCluster }))?.memberId, 1n);
});

test("decideBootstrap() queries the next member if one does not respond during a join", async () => {
  const requested = createFixture();
  runningCluster(requested.requests);
  requested.requests.responses.delete("http://127.0.0.1:2");
  assert.equal((await requested.decide(joiner))?.memberId, 10n);
  assert.deepEqual(requested.requests.requested.slice(0, 2), [
    "members http://127.0.0.1:2",
    "members http://127.0.0.1:3",
  ]);
  assert.match(requested.lines[0]!, /^warn: failed to get cluster response: /);
  assert.match(requested.lines[1]!, /^warn: failed to reach the peer URL: /);
});

test("decideBootstrap() rejects a join if no peer responds or the member list is empty", async () => {
  assert.equal(
    await rejectionOf(createFixture()),
    "cannot fetch cluster info from peer urls: " +
      "could not retrieve cluster information from the given URLs",
  );
  const empty = createFixture();
  runningCluster(empty.requests, { members: [] });
  assert.equal(
    await rejectionOf(empty),
    "cannot fetch cluster info from peer urls: " +
      "failed to get raft cluster member(s) from the given URLs",
  );
});

test("decideBootstrap() rejects a join if the member lists do not match", async () => {
  const fewer = createFixture();
  runningCluster(fewer.requests, {
    members: [
      fakeMember({
        ID: 255n,
        name: "b",
        peerURLs: ["http://127.0.0.1:2"],
        clientURLs: ["http://127.0.0.1:8", "http://127.0.0.1:9"],
      }),
    ],
  });
  assert.equal(
    await rejectionOf(fewer),
    "error validating peerURLs {ClusterID:cdf818194e3a8c32 Members:[&{ID:ff " +
      "RaftAttributes:{PeerURLs:[http://127.0.0.1:2] IsLearner:false} Attributes:{Name:b " +
      "ClientURLs:[http://127.0.0.1:8 http://127.0.0.1:9]}}] RemovedMemberIDs:[]}: " +
      "member count is unequal",
  );
  const other = createFixture();
  runningCluster(other.requests, {
    members: [
      fakeMember({ ID: 10n, peerURLs: ["http://127.0.0.1:7"] }),
      fakeMember({ ID: 20n, peerURLs: ["http://127.0.0.1:2"] }),
      fakeMember({ ID: 30n, peerURLs: ["http://127.0.0.1:3"] }),
    ],
  });
  assert.match(
    await rejectionOf(other),
    /: PeerURLs: no match found for existing member \(a, \[http:\/\/127\.0\.0\.1:7\]\), last resolver error \(resolved urls: "http:\/\/127\.0\.0\.1:7" != "http:\/\/127\.0\.0\.1:3"\)$/,
  );
});

test("decideBootstrap() joins only a cluster with a compatible version", async () => {
  const window: readonly (readonly [string | null, boolean, boolean])[] = [
    ["3.7.0", false, true],
    ["3.6.0", false, true],
    ["3.4.0", false, true],
    ["3.0.0", false, true],
    ["2.3.0", false, false],
    ["3.8.0", false, false],
    ["4.0.0", false, false],
    [null, false, false],
    ["garbage", false, false],
    ["3.8.0", true, true],
    ["3.7.0", true, true],
    ["3.9.0", true, false],
  ];
  for (const [cluster, isDowngrade, fits] of window) {
    const requested = createFixture();
    runningCluster(requested.requests);
    for (const port of [2, 3]) {
      const url = `http://127.0.0.1:${port}`;
      requested.requests.responses.set(url, {
        ...requested.requests.responses.get(url)!,
        versions: () => ({ server: "3.7.1", cluster, storage: null }),
        isDowngradeEnabled: () => isDowngrade,
      });
    }
    const what = `cluster version ${cluster}, downgrade ${isDowngrade}`;
    if (fits) assert.equal((await requested.decide(joiner))?.kind, "join", what);
    else
      assert.equal(await rejectionOf(requested), "incompatible with current running cluster", what);
  }
});

test("decideBootstrap() rejects a join if no member reports its version", async () => {
  const requested = createFixture();
  runningCluster(requested.requests);
  const { members } = requested.requests.responses.get("http://127.0.0.1:2")!;
  for (const port of [2, 3])
    requested.requests.responses.set(`http://127.0.0.1:${port}`, { members: members! });
  assert.equal(await rejectionOf(requested), "incompatible with current running cluster");
});

test("decideBootstrap() rejects a cluster with more learners than allowed", async () => {
  const requested = createFixture();
  runningCluster(requested.requests, {
    members: [
      fakeMember({ ID: 10n, peerURLs: ["http://127.0.0.1:1"], isLearner: true }),
      fakeMember({ ID: 20n, peerURLs: ["http://127.0.0.1:2"], isLearner: true }),
      fakeMember({ ID: 30n, peerURLs: ["http://127.0.0.1:3"] }),
    ],
  });
  assert.equal(await rejectionOf(requested), "membership: too many learner members in cluster");
  assert.equal((await requested.decide({ ...joiner, maxLearners: 2 }))?.memberId, 10n);
});

test("an in-memory member bootstraps only alone, with new IDs at each start", async () => {
  const alone = { ...initial, initialCluster: "a=http://127.0.0.1:1", inMemory: true };
  const [first, second] = [
    await createFixture().decide(alone),
    await createFixture().decide(alone),
  ];
  assert.notEqual(first!.memberId, second!.memberId);
  assert.notEqual(first!.clusterId, second!.clusterId);
  assert.match(
    await rejectionOf(createFixture(), { ...initial, inMemory: true }),
    /together with others/,
  );
});

test("an in-memory member joins only as a new learner that all voters confirm", async () => {
  const config = { ...joiner, inMemory: true };
  const clusterWith = (own: Parameters<typeof fakeMember>[0]): Fixture => {
    const result = createFixture();
    const members = [
      fakeMember({ ...own, ID: 10n, peerURLs: ["http://127.0.0.1:1"] }),
      fakeMember({ ID: 20n, peerURLs: ["http://127.0.0.1:2"] }),
      fakeMember({ ID: 30n, peerURLs: ["http://127.0.0.1:3"] }),
    ];
    for (const url of ["http://127.0.0.1:2", "http://127.0.0.1:3"]) {
      result.requests.responses.set(url, {
        members: () => ({ clusterId: CLUSTER_ID, members }),
        versions: () => ({ server: "3.7.1", cluster: "3.7.0", storage: null }),
      });
    }
    return result;
  };
  assert.equal((await clusterWith({ isLearner: true }).decide(config))?.memberId, 10n);
  assert.match(await rejectionOf(clusterWith({}), config), /cannot join as a voter/);
  const restarted = clusterWith({ isLearner: true, clientURLs: ["http://127.0.0.1:9"] });
  assert.match(await rejectionOf(restarted, config), /already been bootstrapped/);
  const partitioned = clusterWith({ isLearner: true });
  partitioned.requests.responses.delete("http://127.0.0.1:3");
  assert.match(await rejectionOf(partitioned, config), /all voters are reachable, and 1e is not/);
});

test("decideBootstrap() does not bootstrap an empty cluster next to a restored one", async () => {
  const { clusterId, members, memberId } = newBootstrap(initial);
  const [restoredId, unrelatedId] = [clusterId ^ 1n, clusterId ^ (1n << 32n)];
  const other = fakeMember({ ID: 2n, name: "b", peerURLs: ["http://127.0.0.1:2"] });
  const unstarted = fakeMember({ ID: 1n, name: "a", peerURLs: ["http://127.0.0.1:1"] });
  const started = { ...unstarted, clientURLs: ["http://127.0.0.1:9"] };
  const newToken = newBootstrap({ ...initial, initialClusterToken: "x" });
  const listOf = (list: typeof members) =>
    list.map(({ id, name, peerUrls }) => fakeMember({ ID: id, name, peerURLs: [...peerUrls] }));
  const clusterTokenHash = clusterTokenHashOf(initial);
  const cases: [PeerMembership, RegExp | null][] = [
    [{ clusterId: restoredId, members: [unstarted, other] }, /rejoin .* --peer http:\S+:3'/],
    [{ clusterId: unrelatedId, members: [unstarted, other] }, /rejoin/],
    [{ clusterId: restoredId, members: [started, other] }, /member 1 has already been boot/],
    [{ clusterId: restoredId, members: [other] }, /restored copy.*new --initial-cluster-token/],
    [{ clusterId: restoredId, members: [] }, /restored copy/],
    [{ clusterId: unrelatedId, members: [started, other] }, null],
    [{ clusterId: unrelatedId, members: [started, other], clusterTokenHash }, /restored cluster/],
    [{ clusterId: unrelatedId, members: [started, other], clusterTokenHash: "old" }, null],
    [{ clusterId: unrelatedId, members: [other], clusterTokenHash }, null],
    [{ clusterId: unrelatedId, members: [{ ...unstarted, name: "" }, other] }, null],
    [{ clusterId: unrelatedId, members: [{ ...other, name: "a" }] }, null],
    [{ clusterId: newToken.clusterId, members: listOf(newToken.members) }, null],
    [{ clusterId: restoredId, members: [{ ...unstarted, ID: memberId }, other] }, null],
    [{ clusterId, members: [] }, null],
  ];
  for (const [i, [membership, rejection]] of cases.entries()) {
    const { requests, decide, lines } = createFixture();
    requests.responses.set("http://127.0.0.1:3", { members: () => membership });
    assert.equal((await decide(initial)) === null, rejection !== null, `case ${i}`);
    assert.match(lines.join(), rejection ?? /^$/);
  }
});

test("a joining member skips a peer that lists no members", async () => {
  const { requests, decide, lines } = createFixture();
  requests.responses.set("http://127.0.0.1:2", { members: () => ({ clusterId: 7n, members: [] }) });
  assert.equal(await decide(joiner), null);
  assert.match(lines.join(), /failed to get raft cluster member\(s\)/);
  const members = [1, 2, 3].map((i) =>
    fakeMember({ ID: BigInt(i), peerURLs: [`http://127.0.0.1:${i}`] }),
  );
  requests.responses.set("http://127.0.0.1:3", {
    members: () => ({ clusterId: 7n, members }),
    versions: () => ({ server: "3.7.0", cluster: "3.0.0", storage: null }),
  });
  assert.equal((await decide(joiner))?.memberId, 1n);
});
