/** Workloads that consist of guarded transactions. */

import { SeededRandom } from "@kvorum/base";
import { ApiServer } from "@kvorum/end-to-end";
import type { etcdserverpb } from "@kvorum/proto";
import { pause, RawClient } from "@kvorum/testkit";
import type { Workload } from "./recording.ts";

const INITIAL_KEYS = 300;
const BATCHES = 90;
/** Longer than the interval between etcd's commits. */
const BATCH_GAP_MS = 25;

/** Some values need overflow pages. */
const randomText = (random: SeededRandom): string =>
  Array.from({ length: 10 + random.below(random.below(10) === 0 ? 900 : 100) }, () =>
    random.below(2 ** 30).toString(36),
  ).join("");

/** Creates, updates and deletes keys as Kubernetes does, with conflicts, leases and compactions. */
export const guardedWrites: Workload = async (member, startCopies) => {
  const random = new SeededRandom(1);
  const client = await RawClient.connect({ port: member.clientPort });
  const revisions = new Map<string, number>();
  let revision = 1;
  const write = async (name: string, guard: number, isDeletion = false) => {
    const key = Buffer.from(name);
    const lease = name.endsWith("0") ? 1n : 0n;
    const { succeeded, header } = await client.invoke<etcdserverpb.TxnResponse>("KV/Txn", {
      compare: [{ key, target: 2, modRevision: BigInt(guard) }],
      success: [
        isDeletion
          ? { requestDeleteRange: { key } }
          : { requestPut: { key, value: Buffer.from(randomText(random)), lease } },
      ],
      failure: [{ requestRange: { key } }],
    });
    ({ revision } = header!);
    if (succeeded && isDeletion) revisions.delete(name);
    else if (succeeded) revisions.set(name, revision);
  };
  try {
    await client.invoke("Lease/LeaseGrant", { ID: 1n, TTL: 3600 });
    let created = 0;
    while (created < INITIAL_KEYS) await write(`/registry/${created++}`, 0);
    startCopies();
    for (let batch = 1; batch <= BATCHES; batch++) {
      for (let left = 1 + random.below(12); left > 0; left--) {
        const all = [...revisions];
        // Half of the writes go to a few keys, like heartbeats.
        const [name, current] = random.pick(random.below(2) === 0 ? all.slice(0, 12) : all);
        const kind = random.below(20);
        if (kind < 4) await write(`/registry/${created++}`, 0);
        else if (kind < 6) await write(name, current, true);
        else if (kind < 8) await write(name, random.pick([0, current - 1]));
        else await write(name, current);
      }
      if (batch % 20 === 0) await client.invoke("KV/Compact", { revision: revision - 60 });
      await pause(BATCH_GAP_MS);
    }
  } finally {
    client.close();
  }
};

/** Changes ConfigMaps through a real kube-apiserver, which also compacts. */
export const kubernetes: Workload = async (member, startCopies) => {
  const random = new SeededRandom(1);
  await using server = await ApiServer.start(member.clientUrl, ["--etcd-compaction-interval=2s"]);
  const path = "/api/v1/namespaces/kube-system/configmaps";
  const names: string[] = [];
  let created = 0;
  const send = (method: string, to: string, name: string) =>
    server.send(method, to, { metadata: { name }, data: { text: randomText(random) } });
  const create = async () => {
    names.push(`c${created++}`);
    await send("POST", path, names.at(-1)!);
  };
  while (created < INITIAL_KEYS) await create();
  startCopies();
  for (let batch = 0; batch < BATCHES; batch++) {
    for (let left = 1 + random.below(8); left > 0; left--) {
      const at = random.below(random.below(2) === 0 ? 12 : names.length);
      const kind = random.below(10);
      if (kind < 2) await create();
      else if (kind < 3) await server.send("DELETE", `${path}/${names.splice(at, 1)[0]}`);
      else await send("PUT", `${path}/${names[at]}`, names[at]!);
    }
    await pause(BATCH_GAP_MS);
  }
};
