/**
 * Tests `etcd --join` with real processes. The extension's unit tests cover each intermediate
 * state.
 */

import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { runRecorded } from "@kvorum/end-to-end";
import { etcdserverpb } from "@kvorum/proto";
import { NodeFileSystem, Wal } from "@kvorum/storage";
import {
  type Cluster,
  type ClusterMember,
  clusterPrograms,
  freePorts,
  HANG_LIMIT_MS,
  OpensslCa,
  pause,
  skipWithout,
  skipWithoutPrograms,
  withCluster,
} from "@kvorum/testkit";

const QUICK = ["--join-promote-after=300ms", "--join-replace-after=500ms"];
/**
 * Disables the check that makes a cluster reject membership changes for 5 s after the previous
 * change.
 */
const LENIENT = "--strict-reconfig-check=false";

const logged = (text: string) => (member: ClusterMember) => member.output.includes(text);
const isPromoted = logged("promoted to a voter");

async function reach(member: ClusterMember, step: (member: ClusterMember) => boolean) {
  const deadlineMs = performance.now() + HANG_LIMIT_MS;
  while (!step(member)) {
    assert.ok(member.pid !== null && performance.now() < deadlineMs, `${member.name}: ${step}`);
    await pause(2);
  }
}

/** The harness also passes an --initial-cluster, which --join overrides. */
async function prepareJoiner(cluster: Cluster, urls: readonly string[], ...flags: string[]) {
  const joiner = await cluster.prepareMember(clusterPrograms(["kvorum"])[0]!);
  joiner.flags = [...joiner.flags, `--join=${urls}`, ...QUICK, ...flags];
  return joiner;
}

async function failure(member: ClusterMember): Promise<string> {
  member.launch();
  assert.equal((await member.exited).code, 1);
  return member.output;
}

async function roles(cluster: Cluster, via: ClusterMember): Promise<string[]> {
  const members = await cluster.memberList(via);
  return members.map(({ name, isLearner }) => (isLearner ? `${name} (learner)` : name)).sort();
}

test("a cluster grows to five and replaces a dead member under load, with joiners killed at each step", async () => {
  await withCluster(
    { programs: clusterPrograms(["kvorum"]), flags: [LENIENT] },
    async (cluster) => {
      const options = { seed: 33, profiles: ["plain"], restMs: 40 } as const;
      await runRecorded(cluster, options, async (load) => {
        const added = logged("added this member as a learner");
        const hasWal = ({ dataDirectory }: ClusterMember) =>
          existsSync(join(dataDirectory, "member", "wal"));
        const catchingUp = logged("catching up as a learner");
        const joinKilledAt = async (steps: readonly (typeof added)[], ...flags: string[]) => {
          const urls = cluster.members.map(({ clientUrl }) => clientUrl);
          const joiner = await prepareJoiner(cluster, urls, ...flags);
          for (const step of steps) {
            joiner.launch();
            // The previous kill may have happened so late that this step has already completed.
            await reach(joiner, () => step(joiner) || logged("ready to serve client")(joiner));
            await joiner.kill();
          }
          joiner.launch();
          await joiner.serving();
          load.addMember(joiner);
        };
        await joinKilledAt([added]);
        await joinKilledAt([hasWal]);
        await joinKilledAt([catchingUp]);
        const last = await prepareJoiner(cluster, [cluster.members[0]!.clientUrl]);
        last.launch();
        await reach(last, isPromoted);
        await last.kill();
        last.launch();
        await last.serving();
        assert.deepEqual(await roles(cluster, last), ["m1", "m2", "m3", "m4", "m5"]);

        const dead = cluster.members[0]!;
        await load.removeMember(dead);
        await dead.kill();
        dead.isRemoved = true;
        const removal = [logged("will be removed once"), logged("removed the replaced member")];
        await joinKilledAt([...removal, hasWal, catchingUp], "--join-replace=m1");
        await load.waitForResponses(200, HANG_LIMIT_MS);
        assert.deepEqual(await roles(cluster, last), ["m2", "m3", "m4", "m5", "m6"]);
      });
    },
  );
});

test("a joiner replaces a member of a Go cluster with auth, through a follower", {
  skip: skipWithoutPrograms(["go"]),
}, async () => {
  const programs = clusterPrograms(["go", "go", "go"]);
  await withCluster({ programs, flags: ["--bcrypt-cost=4"] }, async (cluster) => {
    const [follower, dead] = (await cluster.followers()) as [ClusterMember, ClusterMember];
    const client = await follower.control();
    await client.invoke("Auth/UserAdd", { name: "root", password: "pass word" });
    await client.invoke("Auth/UserGrantRole", { user: "root", role: "root" });
    await client.invoke("Auth/AuthEnable", {});
    const joiner = await prepareJoiner(
      cluster,
      [follower.clientUrl],
      `--join-replace=${dead.name}`,
    );
    assert.match(await failure(joiner), /is running; stop it first/);

    await dead.kill();
    assert.match(await failure(joiner), /set --join-user and --join-password-file/);
    const file = join(dirname(joiner.dataDirectory), "password");
    joiner.flags = [...joiner.flags, "--join-user=root", `--join-password-file=${file}`];
    assert.match(await failure(joiner), /cannot read --join-password-file/);
    writeFileSync(file, "wrong\n");
    assert.match(await failure(joiner), /authentication failed.*check --join-user/);

    writeFileSync(file, "\uFEFFpass word\r\n", "utf16le");
    joiner.launch();
    await reach(joiner, isPromoted);
    const expected = cluster.members.filter((member) => member !== dead).map(({ name }) => name);
    assert.deepEqual(await roles(cluster, await cluster.leader()), expected);
  });
});

test("a standing learner joins over TLS, and the next joiner waits for --max-learners", {
  skip: skipWithout("openssl"),
}, async () => {
  await withCluster({ programs: clusterPrograms(["kvorum"]) }, async (cluster) => {
    const first = cluster.members[0]!;
    const ca = new OpensslCa(dirname(first.dataDirectory));
    const { cert, key } = ca.issue({
      name: "a",
      commonName: "a",
      alternativeNames: "IP:127.0.0.1",
    });
    const secureUrl = `https://127.0.0.1:${(await freePorts(1))[0]}`;
    await first.stop();
    first.flags = [
      `--listen-client-urls=${first.clientUrl},${secureUrl}`,
      `--cert-file=${cert}`,
      `--key-file=${key}`,
      `--trusted-ca-file=${ca.cert}`,
      "--client-cert-auth",
    ];
    const tls = [`--join-cacert=${ca.cert}`, `--join-cert=${cert}`, `--join-key=${key}`];
    const learner = await prepareJoiner(cluster, [secureUrl], ...tls, "--join-as=learner");
    // The learner waits for the cluster instead of bootstrapping a new cluster.
    learner.launch();
    await reach(learner, logged("waiting to join the cluster"));
    first.launch();
    await reach(learner, logged("ready to serve client"));

    const next = await prepareJoiner(cluster, [first.clientUrl]);
    next.launch();
    await reach(next, logged("too many learner members in cluster; learners: m2"));
    assert.deepEqual(await roles(cluster, first), ["m1", "m2 (learner)"]);
    await learner.status();
    await cluster.removeMember(learner);
    await reach(next, isPromoted);
    assert.deepEqual(await roles(cluster, first), ["m1", "m3"]);
  });
});

test("a joiner replaces a member of a cluster that advertises only TLS, as the Helm chart does", {
  skip: skipWithout("openssl"),
}, async () => {
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum"]);
  await withCluster({ programs, flags: [LENIENT] }, async (cluster) => {
    const [dead, ...alive] = cluster.members as [ClusterMember, ...ClusterMember[]];
    const ca = new OpensslCa(dirname(dead.dataDirectory));
    const { cert, key } = ca.issue({
      name: "a",
      commonName: "a",
      alternativeNames: "IP:127.0.0.1",
    });
    const urls = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`);
    await Promise.all(cluster.members.map((member) => member.kill()));
    for (const [at, member] of alive.entries()) {
      member.flags = [
        ...member.flags,
        `--listen-client-urls=${member.clientUrl},${urls[at]}`,
        `--advertise-client-urls=${urls[at]}`,
        "--listen-metrics-urls=http://127.0.0.1:0",
        `--cert-file=${cert}`,
        `--key-file=${key}`,
        `--trusted-ca-file=${ca.cert}`,
        "--client-cert-auth",
      ];
      member.launch();
    }
    await Promise.all(alive.map((member) => member.serving()));
    const tls = [`--join-cacert=${ca.cert}`, `--join-cert=${cert}`, `--join-key=${key}`];
    const joiner = await prepareJoiner(cluster, urls, ...tls, `--join-replace=${dead.name}`);
    joiner.launch();
    await reach(joiner, logged("removed the replaced member"));
  });
});

test("a peer URL or a port conflict adds no learner, and an empty WAL does not bootstrap a cluster", async () => {
  await withCluster({ programs: clusterPrograms(["kvorum"]) }, async (cluster) => {
    const first = cluster.members[0]!;
    const joiner = await prepareJoiner(cluster, [first.clientUrl]);
    const { flags } = joiner;
    joiner.flags = [...flags, `--join=${first.peerUrl}`];
    assert.match(await failure(joiner), /is a peer URL, but --join takes client URLs/);
    joiner.flags = [...flags, `--listen-client-urls=${first.clientUrl}`];
    assert.match(await failure(joiner), /cannot listen on .*EADDRINUSE/);
    assert.deepEqual(await roles(cluster, first), ["m1"]);

    // Reproduce the state of a member that crashed after creating its WAL but before receiving the
    // first entry.
    const { header, member } = await (await first.control()).invoke<etcdserverpb.MemberAddResponse>(
      "Cluster/MemberAdd",
      { peerURLs: [joiner.peerUrl], isLearner: true },
    );
    const metadata = etcdserverpb.encodeMetadata({
      NodeID: member!.ID,
      ClusterID: header!.clusterId,
    });
    const directory = join(joiner.dataDirectory, "member", "wal");
    const fileSystem = new NodeFileSystem();
    fileSystem.makeDirectory(dirname(directory));
    await Wal.create({ directory, fileSystem, metadata }).close();
    joiner.flags = flags;
    joiner.launch();
    await reach(joiner, isPromoted);
    assert.deepEqual(await roles(cluster, first), ["m1", "m2"]);
  });
});
