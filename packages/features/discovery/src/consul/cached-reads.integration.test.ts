/**
 * Compares the reads that a member may serve from a cache with the same reads without one, while keys,
 * sessions and permissions change, and while the member falls behind and installs a snapshot.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { seedSetting, testSeeds } from "@kvorum/base/testing";
import { Etcd } from "@kvorum/library";
import { kvorumServer, until, withCluster } from "@kvorum/testkit";
import { enableAuth } from "@kvorum/testkit/features";
import { sendTo } from "./testing/consul-member.ts";

const NAMES = ["a", "a/1", "a/2", "a/b/1", "b/1", "b/é"];
const GRANTS = ["consul/a/", "consul/a/b/", "consul/b/", "consul/"];
const ROOT = "token=root:pw";

for (const seed of testSeeds("1-1")) {
  test(`cached reads agree with uncached ones (${seedSetting(seed)})`, async () => {
    const random = new SeededRandom(seed);
    const programs = [kvorumServer()!, kvorumServer()!, kvorumServer()!];
    const flags = [
      "--listen-consul-urls=http://127.0.0.1:0",
      "--bcrypt-cost=4",
      "--snapshot-count=5",
      "--snapshot-catchup-entries=1",
    ];
    await withCluster({ programs, flags, peerLink: {} }, async (cluster) => {
      const writer = await cluster.leader();
      const reader = (await cluster.followers())[0]!;
      const addressOf = (member: typeof reader) =>
        [...member.output.matchAll(/"serving HTTP","address":"([^"]+)"/g)].at(-1)?.[1];
      await until(() => [writer, reader].every(addressOf));
      using anonymous = new Etcd(writer.clientUrl);
      await enableAuth(anonymous);
      using root = new Etcd({ endpoints: [writer.clientUrl], user: "root", password: "pw" });
      const write = (line: string, body?: string | object) =>
        sendTo(`http://${addressOf(writer)}`, `${line}?${ROOT}`, body ? { body } : {});
      const read = (path: string) => sendTo(`http://${addressOf(reader)}`, `GET ${path}`);
      const granted = new Set<string>();
      const sessions = new Set<string>();

      const change = async (): Promise<void> => {
        const [name, prefix, id] = [random.pick(NAMES), random.pick(GRANTS), `s${random.below(3)}`];
        const action = random.below(12);
        if (action < 4) await root.put(`consul/${name}`, String(random.below(3)));
        else if (action < 6) await root.delete(`consul/${name}`);
        else if (action < 7) await root.maintenance.compact((await root.put("x", "")).revision);
        else if (action < 9) {
          if (granted.delete(prefix)) await root.auth.revokePermission("alice", { prefix });
          else {
            await root.auth.grantPermission("alice", "read", { prefix });
            granted.add(prefix);
          }
        } else if (action < 10) {
          const [oldest] = sessions;
          if (oldest !== undefined && random.chance(1, 2)) {
            await write(`PUT session/destroy/${oldest}`);
            sessions.delete(oldest);
          } else sessions.add((await write("PUT session/create")).json.ID);
        } else if (action < 11)
          await write("PUT agent/service/register", { Name: id, Port: 1 + random.below(3) });
        else await write(`PUT agent/service/deregister/${id}`);
      };

      const checkListings = async (token: string, prefixes: readonly string[]): Promise<void> => {
        const entries = (await root.getAll({ prefix: "consul/a" }))
          .filter(({ key }) => prefixes.some((prefix) => key.startsWith(prefix)))
          .map(({ key, value, revision }) => [key.slice("consul/".length), btoa(value), revision]);
        const names = entries.map(([name]) => name as string);
        const folders = [...new Set(names.map((name) => name.replace(/\/.*/, "/")))];
        const list = async (query: string) => {
          const { status, json } = await read(`kv/a?${query}&${token}`);
          assert.ok([200, 403, 404].includes(status), String(status));
          return status === 200 ? json : [];
        };
        for (const query of ["recurse", "recurse&pretty"]) {
          const found = (await list(query)) as Record<string, unknown>[];
          assert.deepEqual(
            found.map((one) => [one["Key"], one["Value"], one["ModifyIndex"]]),
            entries,
          );
        }
        assert.deepEqual(await list("keys"), names);
        assert.deepEqual(await list("keys&separator=/"), folders);
      };

      for (let round = 0; round < 30; round++) {
        const isBehind = round === 15;
        if (isBehind) cluster.links.isolate(reader);
        for (let count = isBehind ? 30 : random.below(3); count > 0; count--) await change();
        if (isBehind) {
          // The relays would otherwise deliver the entries that they have buffered.
          for (const relay of cluster.relays) relay.reset();
          cluster.links.heal();
          await until(() => reader.output.includes("applied snapshot"));
          await until(async () => (await read(`session/list?${ROOT}`)).status === 200);
        }
        await checkListings(ROOT, [""]);
        await checkListings("token=alice:secret", [...granted]);
        const listed = (await read(`session/list?${ROOT}`)).json as { ID: string }[];
        assert.deepEqual(
          listed.map(({ ID }) => ID),
          [...sessions].sort(),
        );
        const ofNode = await read(`session/node/127.0.0.1?${ROOT}`);
        assert.equal((await read(`session/list?${ROOT}`)).text, ofNode.text);
        assert.deepEqual((await read("session/list?token=alice:secret")).json, []);
        // A new filter that every element passes is not in the cache.
        const filter = encodeURIComponent(`Service != "round${round}"`);
        for (const token of [ROOT, "token=alice:secret"]) {
          const { text } = await read(`agent/services?${token}`);
          assert.equal(text, (await read(`agent/services?${token}&filter=${filter}`)).text);
        }
      }
    });
  });
}
