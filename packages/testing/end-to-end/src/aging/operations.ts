/** Maintenance on one member, and the events of a cluster with peer TLS and continuous backups. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts, until } from "@kvorum/testkit";
import { compact } from "./requests.ts";
import type { Scenario } from "./rounds.ts";

export const storage: Scenario = async (fixture) => {
  const { clientUrl, dataDirectory } = (await fixture.cluster([["--max-wals=1"]])).members[0]!;
  const etcd = fixture.client(clientUrl);
  for (let i = 0; i < 3000; i += 100) {
    await etcd.transaction({
      do: Array.from({ length: 100 }, (_, j) => ({ put: `k/${i + j}`, value: "v".repeat(500) })),
    });
  }
  const newestWal = () =>
    readdirSync(join(dataDirectory, "member/wal"))
      .filter((name) => name.endsWith(".wal"))
      .sort()
      .at(-1);
  return {
    concurrent: {
      async snapshots(n, collect) {
        const chunks = etcd.maintenance.snapshot();
        await chunks.next();
        await collect();
        for await (const _chunk of chunks) if (n % 2 === 0) break;
      },
      largeReads: (_n, collect) =>
        Promise.all([etcd.raw.kv.range({ key: "k/", rangeEnd: "k0" }), collect()]),
      hashes: (_n, collect) => Promise.all([etcd.maintenance.hash(), collect()]),
    },
    serial: {
      defragmentations: (_n, collect) => Promise.all([etcd.maintenance.defragment(), collect()]),
      compactions: (_n, collect) => Promise.all([compact(etcd), collect()]),
      async walRotations(_n, collect) {
        // The branch that does not run fills the WAL, but not the store.
        const failure = [{ requestPut: { key: "large", value: new Uint8Array(1 << 20) } }];
        for (const before = newestWal(); newestWal() === before;)
          await etcd.raw.kv.txn({ failure });
        await collect();
      },
    },
    async settle() {
      // Replaces the large entries in the member's memory.
      for (let i = 0; i < 20; i++) await etcd.put("tick", "");
      await compact(etcd);
    },
  };
};

export const peers: Scenario = async (fixture) => {
  const backup = [
    `--backup-url=file://${fixture.path("archive")}`,
    "--backup-segment-interval=500ms",
    "--backup-verify-interval=0",
  ];
  const flags = [
    ...fixture.certificates().flags,
    "--strict-reconfig-check=false",
    "--corrupt-check-time=5s",
  ];
  const cluster = await fixture.cluster([backup, [], []], { hasTls: true, peerLink: {}, flags });
  const [leader, follower, lagging] = [
    cluster.members[0]!,
    cluster.members[1]!,
    cluster.members[2]!,
  ];
  fixture.measured.set(
    "archiver",
    Number.parseInt(readFileSync(`/proc/${leader.pid}/task/${leader.pid}/children`, "utf8"), 10),
  );
  // The other two members cover both roles.
  fixture.measured.delete(follower.name);
  await cluster.moveLeader(leader);
  const etcd = fixture.client(leader.clientUrl);
  const installedCount = () => lagging.output.split('"applied snapshot"').length;
  return {
    serial: {
      async leaderChanges(_n, collect) {
        await cluster.moveLeader(follower);
        await collect();
        await cluster.moveLeader(leader);
      },
      async learners(_n, collect) {
        const [port] = await freePorts(1);
        const { id } = await etcd.cluster.add([`https://127.0.0.1:${port}`], { isLearner: true });
        await collect();
        await etcd.cluster.remove(id);
      },
      async installedSnapshots(n, collect) {
        const before = installedCount();
        await cluster.moveLeader(leader);
        async function fallBehind(): Promise<boolean> {
          cluster.links.isolate(lagging);
          for (let i = 0; i < 40; i++) await etcd.put("hot", `${n}`);
          // Discards the entries that the links have held back, and makes all peers reconnect.
          for (const relay of cluster.relays) relay.reset();
          cluster.links.heal();
          await Promise.all([cluster.agreement(), collect()]);
          return installedCount() > before;
        }
        // Until its next tick after a snapshot, the leader serves the same follower from the WAL.
        await until(fallBehind, { what: "an installed snapshot", intervalMs: 600 });
      },
    },
    async settle() {
      await compact(etcd);
      await cluster.agreement();
    },
  };
};
