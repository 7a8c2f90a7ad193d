import assert from "node:assert/strict";
import { test } from "node:test";
import { finishSteps } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { PeerRequestError } from "@kvorum/peer";
import { SimulatedDisk } from "@kvorum/storage/testing";
import type { SharedTokens } from "@kvorum/store";
import { TokenSharing, type TokenSharingOptions } from "./token-sharing.ts";

const TTL_MS = 60_000;

/** A member's disk and clock, which outlast its processes. */
function host() {
  const time = new FakeTime();
  const fileSystem = new SimulatedDisk().fileSystem();
  fileSystem.makeDirectory("/data/member");
  const open = ({ isEnabled = true, forceNewCluster = false, fetch = async () => "" } = {}) => {
    const tokens = {} as { shared: SharedTokens };
    const failures: unknown[] = [];
    const member = {
      id: 1n,
      clusterId: 7n,
      disk: { fileSystem, directory: { path: "/data" }, clusterId: 7n, memberId: 1n },
      store: { auth: { isEnabled: true, revision: 1, tokens } },
      membership: { list: () => [1n, 2n].map((ID) => ({ ID, peerURLs: [] })) },
      jobs: {
        run: (work: Generator<void>, done: (result: unknown) => void) => done(finishSteps(work)),
      },
      fail: (error: unknown) => failures.push(error),
    };
    const sharing = TokenSharing.open(isEnabled, {
      config: { authTokenTtlSeconds: TTL_MS / 1000, forceNewCluster },
      member,
      requests: { tokens: fetch },
      clock: time,
      timers: time,
      logger: { warn: assert.fail },
    } as unknown as TokenSharingOptions)!;
    return { sharing, tokens: tokens.shared, failures };
  };
  return { time, open };
}

/** A host whose member has handed out a token and has then stopped. */
function stoppedHost() {
  const { time, open } = host();
  time.advance(5000);
  const { sharing, tokens } = open();
  tokens.handOut("token", "alice");
  sharing.stop();
  return { time, open };
}

const AGES = [
  [TTL_MS - 1, "alice"],
  [TTL_MS, undefined],
] as const;

test("the time for which a member was stopped counts against a saved token's TTL", () => {
  for (const [ageMs, user] of AGES) {
    const { time, open } = stoppedHost();
    time.advance(ageMs);
    assert.equal(open().tokens.use("token"), user);
  }
});

test("--force-new-cluster discards the saved tokens", () => {
  assert.equal(stoppedHost().open({ forceNewCluster: true }).tokens.use("token"), undefined);
});

test("a startup without sharing deletes the saved tokens", () => {
  const { open } = stoppedHost();
  assert.equal(open({ isEnabled: false }).sharing, null);
  assert.equal(open().tokens.use("token"), undefined);
});

test("the time that a peer's table spends in transit counts against its tokens' TTL", async () => {
  const table = await stoppedHost().open().sharing.table();
  for (const [ageMs, user] of AGES) {
    const { time, open } = host();
    const responses: ((table: string) => void)[] = [];
    const { sharing, tokens } = open({
      fetch: () => new Promise((resolve) => responses.push(resolve)),
    });
    void sharing.start();
    time.advance(ageMs);
    responses[0]!(table);
    await new Promise(setImmediate);
    assert.equal(tokens.use("token"), user);
  }
});

test("an unreachable peer does not fail the member, but an unexpected error does", async () => {
  for (const [error, count] of [
    [new PeerRequestError("unreachable"), 0],
    [new TypeError("bug"), 1],
  ] as const) {
    const { time, open } = host();
    const { sharing, failures } = open({ fetch: () => Promise.reject(error) });
    const started = sharing.start();
    time.advance(1);
    await started;
    assert.equal(failures.length, count);
  }
});
