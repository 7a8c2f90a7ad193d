/** Tests the indexes of KV results across compactions, on two members. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { kvorumServer, until, withCluster } from "@kvorum/testkit";
import { sendTo } from "./testing/consul-member.ts";

test("compactions keep the index of an unchanged folder, and hide no deletion", async () => {
  const programs = [kvorumServer()!, kvorumServer()!];
  await withCluster(
    { programs, flags: ["--listen-consul-urls=http://127.0.0.1:0"] },
    async (cluster) => {
      const { members } = cluster;
      const addressesOf = (member: number) => [
        ...members[member]!.output.matchAll(/"serving HTTP","address":"([^"]+)"/g),
      ];
      const send = (member: number, line: string) =>
        sendTo(`http://${addressesOf(member).at(-1)![1]}`, line);
      const poll = async (member: number, index = 0) =>
        (await send(member, `GET kv/app/?recurse&wait=1ms&index=${index}`)).index;
      const compact = async (): Promise<number> => {
        await send(0, "DELETE kv/other");
        await send(0, "PUT kv/other");
        const { index: revision } = await send(0, "GET kv/other");
        await (await members[0]!.control()).invoke("KV/Compact", { revision, physical: true });
        return revision;
      };
      await until(() => addressesOf(0).length > 0 && addressesOf(1).length > 0);
      await send(0, "PUT kv/app/old");
      await send(0, "PUT kv/app/new");
      const first = await poll(0);
      const missing = (await send(0, "GET kv/missing")).index;
      const second = await compact();
      assert.deepEqual([await poll(0), await poll(0, first)], [second, first]);
      assert.equal((await send(0, `GET kv/missing?wait=1ms&index=${missing}`)).index, missing);

      // The other member has not read the folder before, so the index advances once.
      assert.deepEqual([await poll(1, first), await poll(1)], [second, second]);
      for (const member of [0, 1, 0, 1]) {
        await compact();
        assert.equal(await poll(member, second), second);
      }

      // Member 0 never reads this key, so both of its reads have the same result.
      await send(1, "PUT kv/app/temporary");
      const withTemporary = await poll(1, second);
      await send(1, "DELETE kv/app/temporary");
      const third = await compact();
      assert.equal(await poll(0, withTemporary), third);

      await send(0, "DELETE kv/app/old");
      const fourth = await compact();
      assert.deepEqual([await poll(0, third), await poll(1, third)], [fourth, fourth]);

      await send(0, "DELETE kv/app/new");
      const fifth = await compact();
      await members[1]!.stop();
      members[1]!.launch();
      await cluster.allServing();
      await until(() =>
        send(1, "GET status/leader").then(
          () => true,
          () => false,
        ),
      );
      assert.equal(await poll(1, fourth), fifth);
      await compact();
      assert.equal(await poll(1, fifth), fifth);
    },
  );
});
