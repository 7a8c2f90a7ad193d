/** Tests that HTTP writes that a member holds do not run after their clients have left. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { type ClusterMember, clusterPrograms, pause, until, withCluster } from "@kvorum/testkit";

const putBody = (key: string, bytes: number) =>
  JSON.stringify({ key: btoa(key), value: btoa("v".repeat(bytes)) });

async function abandonWrites({ place }: ClusterMember): Promise<void> {
  for (const [line, body] of [
    ["POST /v3/kv/put", putBody("abandoned", 1)],
    ["POST /v3/kv/put", putBody("abandoned", 500_000)],
    ["PUT /api/v1/keys/abandoned", "v"],
    ["PUT /v2/keys/abandoned?value=v", ""],
  ] as const) {
    const socket = connect(place.clientPort, place.host).unref().resume();
    await once(socket, "connect");
    socket.on("error", () => socket.destroy());
    socket.end(
      `${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
  }
  await pause(1000);
}

test("a write that waits for a leader or for startup ends with its client", async () => {
  const programs = clusterPrograms(["kvorum", "kvorum"]);
  await withCluster({ programs, flags: ["--enable-v2", "--enable-plain-api"] }, async (cluster) => {
    const [member, peer] = cluster.members as [ClusterMember, ClusterMember];
    const assertAbsent = async () => {
      await cluster.allServing();
      for (const path of ["/api/v1/keys/abandoned", "/v2/keys/abandoned?quorum=true"])
        assert.equal((await fetch(member.clientUrl + path)).status, 404, path);
    };
    peer.pause();
    await until(async () => (await member.status(60_000)).leader === 0n);
    await abandonWrites(member);
    peer.resume();
    await assertAbsent();

    peer.pause();
    await member.kill();
    member.launch();
    await until(() =>
      abandonWrites(member).then(
        () => true,
        () => false,
      ),
    );
    const waiting = [1, 500_000].map((bytes) =>
      fetch(`${member.clientUrl}/v3/kv/put`, { method: "POST", body: putBody("kept", bytes) }),
    );
    await pause(200);
    peer.resume();
    for (const response of await Promise.all(waiting)) assert.equal(response.status, 200);
    await assertAbsent();
  });
});
