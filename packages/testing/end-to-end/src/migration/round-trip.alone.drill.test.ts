import { describe, test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { seedSetting, testSeed } from "@kvorum/base/testing";
import { goServer, skipWithout, withCluster } from "@kvorum/testkit";
import { Drill } from "./drill.ts";

const seed = testSeed(1);
const WRITE_ONLY = "--v2-deprecation=write-only";
const CASES = [
  { minor: "3.5", flags: ["--enable-v2=true"] },
  { minor: "3.5", flags: [WRITE_ONLY, "--snapshot-count=20"] },
  { minor: "3.6", flags: [] },
  { minor: "3.7", flags: [] },
] as const;

describe(`migration and rollback with ${seedSetting(seed)}`, { concurrency: true }, () => {
  for (const [index, { minor, flags }] of CASES.entries()) {
    test(["Go etcd", minor, ...flags].join(" "), { skip: skipWithout(`etcd-${minor}`) }, () => {
      const go = goServer(minor)!;
      const random = new SeededRandom(seed * CASES.length + index);
      return withCluster(
        { programs: [go, go, go], flags: ["--bcrypt-cost=4", ...flags] },
        (cluster) =>
          new Drill(cluster, { go, minor, random, forbidsV2: flags[0] === WRITE_ONLY }).run(),
      );
    });
  }
});
