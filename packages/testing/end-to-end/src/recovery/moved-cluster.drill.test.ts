import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterMember, clusterPrograms, freePorts, withCluster } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { put, readAll, restart } from "./damage.ts";
import { eventually } from "./drill.ts";

test("all members move to new peer addresses", () =>
  withCluster({ programs: clusterPrograms(["kvorum", "kvorum"]) }, async ({ members }) => {
    const first = members[0]!;
    const oldUrl = first.peerUrl;
    const ports = await freePorts(members.length);
    const stopAll = async () => {
      for (const member of members) await member.stop();
    };
    await put(first, "key", "value");
    await stopAll();
    for (const member of members) member.place = { ...member.place, peerPort: ports.pop()! };
    first.launch();
    await eventually("a warning", async () =>
      first.output.includes(`"stored-peer-urls":["${oldUrl}"]`),
    );
    await eventually("the diagnosis", async () => {
      const { stdout } = await runKvorum([
        "doctor",
        "--endpoints",
        first.clientUrl,
        "--command-timeout=1s",
      ]);
      return stdout.includes(oldUrl) && stdout.includes(first.peerUrl);
    });
    await first.kill();

    for (const member of members)
      member.flags = [
        `--peer-dial-urls=${members.map(({ name, peerUrl }) => `${name}=${peerUrl}`)}`,
      ];
    await restart(...members);
    await (await first.control()).invoke("Lease/LeaseGrant", { ID: 1n, TTL: 600 });
    // A follower forwards this call to the leader's peer URL.
    for (const member of members)
      await (await member.control()).invoke("Lease/LeaseTimeToLive", { ID: 1n });
    for (const member of members) {
      await (await first.control()).invoke("Cluster/MemberUpdate", {
        ID: member.id,
        peerURLs: [member.peerUrl],
      });
      await member.serving();
      member.flags = [];
    }
    await stopAll();
    await restart(...members);
    assert.equal((await readAll(first)).get("key"), "value");
    assert.doesNotMatch(first.output, /stored-peer-urls/);
  }));

test("members that have swapped their addresses are updated with doctor's commands", () =>
  withCluster({ programs: clusterPrograms(["kvorum", "kvorum"]) }, async ({ members }) => {
    const [a, b] = members as [ClusterMember, ClusterMember];
    for (const member of members) await member.stop();
    [a.place, b.place] = [
      { ...a.place, peerPort: b.place.peerPort },
      { ...b.place, peerPort: a.place.peerPort },
    ];
    for (const member of members)
      member.flags = [`--peer-dial-urls=m1=${a.peerUrl},m2=${b.peerUrl}`];
    await restart(...members);
    const advice = async () => {
      const { stdout } = await runKvorum(["doctor", "--endpoints", a.clientUrl, "--window=1s"]);
      return [...stdout.matchAll(/member update (\w+) --peer-urls=(\S+)/g)];
    };
    const commands = await advice();
    assert.equal(commands.length, 4);
    for (const [, id, url] of commands) {
      await (await a.control()).invoke("Cluster/MemberUpdate", {
        ID: BigInt(`0x${id}`),
        peerURLs: [url],
      });
    }
    assert.deepEqual(await advice(), []);
    for (const member of members) {
      await member.stop();
      member.flags = [];
    }
    await restart(...members);
    await put(b, "key", "value");
  }));
