import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, clusterPrograms, HANG_LIMIT_MS, until } from "@kvorum/testkit";

test("an isolated member closes only the v2 watches that have an index to resume from", async (t) => {
  const cluster = await Cluster.start({
    programs: clusterPrograms(["kvorum", "kvorum", "kvorum"]),
    flags: ["--enable-v2", "--heartbeat-interval=50", "--election-timeout=500"],
    peerLink: {},
  });
  t.after(() => cluster.dispose());
  const [victim, healthy] = [cluster.members[0]!, cluster.members[1]!];
  const signal = AbortSignal.timeout(2 * HANG_LIMIT_MS);
  const watch = (query: string) => fetch(`${victim.clientUrl}/v2/keys/a?${query}`, { signal });
  const [indexed, unindexed] = [await watch("wait=true&waitIndex=1"), await watch("wait=true")];

  cluster.links.isolate(victim);
  await assert.rejects(indexed.text(), /terminated/);
  const write = () => fetch(`${healthy.clientUrl}/v2/keys/a?value=new`, { method: "PUT", signal });
  await until(async () => (await write()).ok, { limitMs: HANG_LIMIT_MS, what: "a write" });
  cluster.links.heal();
  assert.match(await unindexed.text(), /"value":"new"/);
});
