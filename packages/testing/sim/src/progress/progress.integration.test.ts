import assert from "node:assert/strict";
import { after, test } from "node:test";
import { errorTable, etcdserverpb as pb } from "@kvorum/proto";
import { IS_DRILL, testSeeds } from "@kvorum/testkit";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { RANGE } from "../testing/scripted-cluster.ts";
import { ROOT } from "./go-client.ts";
import { callsFinish, canceledLocksLeave, leasesSurvive, replayFitsQuota } from "./invariants.ts";
import { startScenario } from "./scenario.ts";
import { STEADY_FAULTS } from "./steady-faults.ts";

after(setWalDefaults(65_536));

for (const invariant of [callsFinish, leasesSurvive, canceledLocksLeave, replayFitsQuota]) {
  for (const fault of STEADY_FAULTS) {
    test(`${invariant.name} holds with ${fault.name}`, async () => {
      for (const seed of testSeeds(IS_DRILL ? "3" : "1")) {
        await invariant(fault, seed).catch((cause: unknown) => {
          throw new Error(`failed with KVORUM_SEEDS=${seed}-${seed}`, { cause });
        });
      }
    });
  }
}

test("a member that is behind serves a repeated login without waiting for the log", async () => {
  const { network, leader, victim, connect, finish, keepWriting, run } = await startScenario(2);
  const client = await connect([victim]);
  const logIn = async (password: string, timeoutMs: number) => {
    const request = pb.encodeAuthenticateRequest({ ...ROOT, password });
    const result = await finish(client.call("Auth/Authenticate", request, timeoutMs));
    return typeof result === "string" ? result : "accepted";
  };
  await finish(client.logIn());
  void keepWriting();
  network.delayAppends(leader.name, victim.name, 4000);
  await run(500);
  await finish(client.call("KV/Range", RANGE));
  assert.equal(victim.life!.member!.replica.isolation.state, "behind");
  assert.equal(await logIn(ROOT.password, 1000), "accepted");
  assert.equal(await logIn("wrong", 20_000), errorTable.AuthFailed.text);
});

test("a member that is behind accepts only the current password", async () => {
  const { network, leader, victim, connect, finish, keepWriting, must, run } =
    await startScenario(2);
  const client = await connect([victim]);
  await must("Auth/UserAdd", pb.encodeAuthUserAddRequest({ name: "a", password: "old" }));
  await run(100);
  void keepWriting();
  network.delayAppends(leader.name, victim.name, 4000);
  await run(500);
  await finish(client.call("KV/Range", RANGE));
  assert.equal(victim.life!.member!.replica.isolation.state, "behind");
  await must(
    "Auth/UserChangePassword",
    pb.encodeAuthUserChangePasswordRequest({ name: "a", password: "new" }),
  );
  const logIn = (password: string) =>
    client.call("Auth/Authenticate", pb.encodeAuthenticateRequest({ name: "a", password }));
  const [outdated, current] = await finish(Promise.all([logIn("old"), logIn("new")]));
  assert.equal(outdated, errorTable.AuthFailed.text);
  assert.ok(current instanceof Uint8Array, String(current));
});

test("a cut-off member waits a fifth of the TTL before it redirects an authenticated renewal", async () => {
  const { cluster, victim, others, cut, must, run } = await startScenario(2);
  await must("Lease/LeaseGrant", pb.encodeLeaseGrantRequest({ ID: 1n, TTL: 10 }));
  const { token } = pb.decodeAuthenticateResponse(
    await must("Auth/Authenticate", pb.encodeAuthenticateRequest(ROOT)),
  );
  const received: string[] = [];
  const stream = cluster.connect(victim)!.stream(
    "/etcdserverpb.Lease/LeaseKeepAlive",
    {
      message: () => void received.push("renewed"),
      ended: ({ message }) => void received.push(message),
    },
    { token, "kvorum-redirect": "true" },
  );
  const renewal = pb.encodeLeaseKeepAliveRequest({ ID: 1n });
  stream.send(renewal);
  await run(500);
  for (const other of others) cut(victim, other);
  await run(3000);
  stream.send(renewal);
  await run(1800);
  assert.deepEqual(received, ["renewed"]);
  await run(400);
  assert.deepEqual(received, ["renewed", errorTable.Redirected.text]);
});
