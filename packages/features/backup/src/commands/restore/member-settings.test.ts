import assert from "node:assert/strict";
import { test } from "node:test";
import { FlagSet } from "@kvorum/command-kit";
import { restoreFlags } from "@kvorum/offline/restore-flags";
import { clusterOfVoters } from "./member-settings.ts";

test("voters without distinct names are rejected", async () => {
  for (const [name, message] of [
    ["", /has no name.*\n.*--initial-cluster/],
    ["default", /the same name/],
  ] as const) {
    const voters = ["default", name].map((name, i) => ({
      id: BigInt(i),
      name,
      peerUrls: [`http://localhost:${2380 + i}`],
      clientUrls: [],
      isLearner: false,
    }));
    await assert.rejects(clusterOfVoters(new FlagSet(restoreFlags), voters), message);
  }
});
