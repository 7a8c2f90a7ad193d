/** Repeatedly cuts real members off from their peers while Go's clientv3 uses all of them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import {
  clusterPrograms,
  GO_WORKLOAD,
  pause,
  runGoWorkload,
  skipWithout,
  withCluster,
} from "@kvorum/testkit";

const isDrill = process.env["KVORUM_ISOLATION_DRILL"] === "1";
const skip = skipWithout(GO_WORKLOAD);
const drill = { skip: skip || (!isDrill && "set KVORUM_ISOLATION_DRILL=1") };

test("flapping links cause no duplicate write, gap or repeated event", drill, async (t) => {
  const seed = 50;
  t.diagnostic(`seed ${seed}`);
  const random = new SeededRandom(seed);
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum"]);
  const samples = await withCluster({ programs, peerLink: {} }, ({ links, members }) =>
    runGoWorkload(
      members.map(({ clientUrl }) => clientUrl),
      async () => {
        for (let flap = 0; flap < 20; flap++) {
          const victim = random.pick(members);
          if (flap % 3 !== 0) links.isolate(victim);
          else for (const other of members) links.link(victim, other).isCut = true;
          await pause(1500 + random.below(2500));
          links.heal();
          await pause(300 + random.below(1000));
        }
        await pause(3000);
      },
    ),
  );
  assert.deepEqual(
    samples.filter(({ kind }) => kind === "watch" || kind === "lease"),
    [],
  );
});
