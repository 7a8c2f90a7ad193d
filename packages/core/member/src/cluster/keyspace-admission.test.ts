import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { PeerRequestError, type PeerVersions } from "@kvorum/peer";
import type { RequestError } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import { Members } from "@kvorum/store";
import { KeyspaceAdmission } from "./keyspace-admission.ts";

const OTHERS = [2n, 3n];

function start(versions: (url: string) => PeerVersions | Promise<PeerVersions>) {
  const members = new Members({ backend: new MemoryBackend(), maxLearners: 1 });
  const member = (id: bigint) => ({
    id,
    name: "",
    clientUrls: [],
    isLearner: false,
    peerUrls: [`http://${id}:1`],
  });
  members.replace({
    members: [1n, ...OTHERS].map(member),
    removedIds: [],
    clusterVersion: null,
  });
  const time = new FakeTime();
  let requested = 0;
  const admission = new KeyspaceAdmission({
    id: 1n,
    members,
    clock: time,
    logger: { warn: () => {} },
    requests: {
      versions: async ([url]) => {
        requested++;
        return versions(url!);
      },
    },
  });
  const check = (): Promise<RequestError | null> => new Promise((done) => admission.check(done));
  return { check, time, requested: () => requested };
}

const go = (server: string): PeerVersions => ({ server, cluster: null, storage: null });

test("KeyspaceAdmission caches that peers apply v2 entries, and queries them again later", async () => {
  const { check, time, requested } = start((url) =>
    url.includes("2") ? go("3.4.23") : { ...go("3.7.1"), isKvorum: true, appliesV2: true },
  );
  assert.equal(await check(), null);
  assert.equal(await check(), null);
  assert.equal(requested(), 2);
  time.advance(60_001);
  assert.equal(await check(), null);
  assert.equal(requested(), 4);
});

test("KeyspaceAdmission rejects requests while a v2 entry would crash a peer", async () => {
  let other: PeerVersions = { ...go("3.7.1"), isKvorum: true };
  const { check, time } = start(() => other);
  assert.equal((await check())?.code, "NotCapable");
  other = go("3.6.1");
  time.advance(3001);
  assert.equal((await check())?.code, "NotCapable");
  other = { ...other, isKvorum: true, appliesV2: true };
  time.advance(3001);
  assert.equal(await check(), null);
});

test("KeyspaceAdmission admits requests while a member is unreachable", async () => {
  const { check } = start(() => {
    throw new PeerRequestError("unreachable");
  });
  assert.equal(await check(), null);
});

test("KeyspaceAdmission does not delay requests while it re-queries an unresponsive member", async () => {
  const silent: (() => void)[] = [];
  let isFirst = true;
  const { check, time, requested } = start(async (url) => {
    if (url.includes("2")) return go("3.4.23");
    if (!isFirst) await new Promise<void>((resolve) => silent.push(resolve));
    isFirst = false;
    throw new PeerRequestError("unreachable");
  });
  assert.equal(await check(), null);
  time.advance(3001);
  // Member 3 does not respond until the end of the test.
  assert.equal(await check(), null);
  assert.equal(await check(), null);
  assert.equal(requested(), 3);
  for (const respond of silent) respond();
});
