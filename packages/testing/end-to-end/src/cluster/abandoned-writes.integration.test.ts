/** Tests that HTTP writes that a member holds do not run after their clients have left. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import type { etcdserverpb } from "@kvorum/proto";
import {
  type ClusterMember,
  clusterPrograms,
  freePorts,
  pause,
  until,
  withCluster,
} from "@kvorum/testkit";

const putBody = (key: string, bytes: number) =>
  JSON.stringify({ key: btoa(key), value: btoa("v".repeat(bytes)) });

/** Sends a request and half-closes the connection, which is how a disconnect looks to the member. */
async function abandon(port: number, line: string, body: string): Promise<void> {
  const socket = connect(port, "127.0.0.1").unref().resume();
  await once(socket, "connect");
  socket.on("error", () => socket.destroy());
  const headers = `Host: localhost\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`;
  socket.end(`${line} HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
}

async function abandonWrites({ place }: ClusterMember): Promise<void> {
  for (const [line, body] of [
    ["POST /v3/kv/put", putBody("abandoned", 1)],
    ["POST /v3/kv/put", putBody("abandoned", 500_000)],
    ["PUT /api/v1/keys/abandoned", "v"],
    ["PUT /v2/keys/abandoned?value=v", ""],
    ["PUT /v2/auth/roles/abandoned", '{"role":"abandoned"}'],
    ["PUT /v2/auth/users/abandoned", '{"user":"abandoned","password":"secret"}'],
    ["PUT /new", ""],
  ] as const) {
    await abandon(place.clientPort, line, body);
  }
  await pause(1000);
}

test("a write that waits for a leader or for startup ends with its client", async () => {
  const programs = clusterPrograms(["kvorum", "kvorum"]);
  const flags = ["--enable-v2", "--enable-plain-api", "--enable-catalog", "--bcrypt-cost=4"];
  await withCluster({ programs, flags }, async (cluster) => {
    const [member, peer] = cluster.members as [ClusterMember, ClusterMember];
    const assertAbsent = async () => {
      await cluster.allServing();
      // Some of the writes take several log entries.
      await pause(500);
      const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0), keysOnly: true };
      const { kvs } = await (await member.control()).invoke<etcdserverpb.RangeResponse>(
        "KV/Range",
        everything,
      );
      const found = kvs
        .map(({ key }) => Buffer.from(key).toString())
        .filter((key) => key.includes("abandoned"));
      for (const path of ["/v2/keys?quorum=true", "/v2/auth/roles", "/v2/auth/users"]) {
        const response = await fetch(member.clientUrl + path);
        assert.equal(response.status, 200, path);
        found.push(...((await response.text()).match(/(abandoned|discovery)[\w/]*/g) ?? []));
      }
      assert.deepEqual(found, []);
    };
    const [consulPort] = await freePorts(1);
    member.flags = [...member.flags, `--listen-consul-urls=http://127.0.0.1:${consulPort}`];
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

    peer.pause();
    // These wait for a read index only until the member has noticed the fault.
    await abandon(
      member.place.clientPort,
      "PUT /api/v1/services/abandoned/plain",
      '{"address":"127.0.0.1:1"}',
    );
    await abandon(
      consulPort!,
      "PUT /v1/agent/service/register",
      '{"Name":"abandoned","ID":"consul"}',
    );
    await until(async () => (await member.status(60_000)).leader === 0n);
    await abandonWrites(member);
    peer.resume();
    await assertAbsent();
  });
});
