import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { clusterPrograms, freePorts, withCluster } from "@kvorum/testkit";
import { put, restart, storeOf } from "./damage.ts";

test("a member update that is only in the log causes no warning about peer URLs", () =>
  withCluster({ programs: clusterPrograms(["kvorum"]) }, async ({ members }) => {
    const member = members[0]!;
    await member.stop();
    const storeBeforeUpdate = readFileSync(storeOf(member));
    member.place = { ...member.place, peerPort: (await freePorts(1))[0]! };
    await restart(member);
    assert.match(member.output, /stored-peer-urls/);
    await (await member.control()).invoke("Cluster/MemberUpdate", {
      ID: member.id,
      peerURLs: [member.peerUrl],
    });
    await put(member, "key", "value");
    await member.kill();
    writeFileSync(storeOf(member), storeBeforeUpdate);
    await restart(member);
    assert.doesNotMatch(member.output, /stored-peer-urls/);
  }));
