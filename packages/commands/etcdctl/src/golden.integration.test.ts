/**
 * Replays the recorded scenarios against real members. Running against Debian's Go etcd verifies
 * this client independently of the Kvorum server. Against a Kvorum member, the output must match
 * exactly.
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { repositoryRoot } from "@kvorum/base/testing";
import {
  kvorumServer,
  type MemberProcess,
  referenceServer,
  type ServerCommand,
} from "@kvorum/testkit";
import {
  describeOutcome,
  type GoldenOutcome,
  loadGoldenLines,
  runGoldenLines,
} from "./testing/golden.ts";
import { startMember } from "./testing/recorded-member.ts";

const SCENARIOS = ["kv", "txn", "lease", "watch"] as const;
/**
 * The scenarios to run against Go etcd: the common scenarios, plus those in which the installed
 * release responds like the recorded release.
 */
const GO_SCENARIOS = [...SCENARIOS, "member", "lock-elect"] as const;
const etcdctl = [join(repositoryRoot, "bin/etcdctl")];
const lines = loadGoldenLines();

/**
 * 153, 201, 244: the recorded command exits with 0 for an unknown subcommand.
 * 253: it fails if a flag and its variable are both set. In Kvorum the flag takes precedence.
 * 277: it rejects the directory that a failed restore has left.
 */
const INTENDED_DIFFERENCES: ReadonlySet<number> = new Set([153, 201, 244, 253, 277]);

/**
 * The number of scenarios that run concurrently. The commands are mostly idle, but each scenario
 * also starts a member.
 */
const SCENARIOS_AT_ONCE = 4;

function suite(
  title: string,
  command: ServerCommand | null,
  scenarios: readonly string[],
  missing: string,
): void {
  const skip = command === null && missing;
  describe(title, { skip, concurrency: SCENARIOS_AT_ONCE }, () => {
    for (const scenario of scenarios) {
      describe(scenario, () => {
        let member: MemberProcess;
        let outcomes: readonly GoldenOutcome[] = [];
        before(async () => {
          member = await startMember(command!);
        });
        after(() => member.dispose());

        test(`prints what etcdctl 3.7.1 printed`, async () => {
          outcomes = await runGoldenLines({
            lines: lines.filter((line) => line.scenario === scenario),
            endpoint: member.endpoint,
            etcdctl,
          });
          const different = outcomes.filter(
            ({ line, result }) => result === "different" && !INTENDED_DIFFERENCES.has(line.n),
          );
          assert.equal(different.map(describeOutcome).join("\n"), "");
          assert.ok(outcomes.some((outcome) => outcome.result === "equal"));
        });
      });
    }
  });
}

suite(
  "etcdctl with a Go member",
  referenceServer(),
  GO_SCENARIOS,
  "there is no etcd on this machine",
);
suite(
  "etcdctl with a Kvorum member",
  kvorumServer(),
  [...GO_SCENARIOS, "auth", "snapshot", "endpoint"],
  "packages/commands/etcd is not built",
);
