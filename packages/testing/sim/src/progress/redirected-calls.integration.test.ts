/** The rules of decision 0017 for unary calls. Each test names the client that needs its rule. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { etcdserverpb as pb } from "@kvorum/proto";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { PUT, RANGE } from "../testing/scripted-cluster.ts";
import type { GoClient } from "./go-client.ts";
import { assertAtMost, LAG_MS, startImpaired } from "./impaired-member.ts";

const READ = ["KV/Range", RANGE] as const;
const OPTED_IN = { "kvorum-redirect": "true" };
const TIMEOUT_MS = 20_000;
/** A call that takes longer has waited for the impaired member. */
const PROMPT_MS = 1000;

after(setWalDefaults(65_536));

type Impaired = Awaited<ReturnType<typeof startImpaired>>;

/** Makes calls one after another, and returns the longest duration. */
async function poll(
  { finish, time }: Impaired,
  client: GoClient,
  callOf: (index: number) => Parameters<GoClient["call"]>,
): Promise<number> {
  const loop = async (): Promise<number> => {
    let longestMs = 0;
    for (let index = 0; index < 30; index++) {
      longestMs = Math.max(longestMs, await time(client, ...callOf(index)));
      await client.sleep(50);
    }
    return longestMs;
  };
  return await finish(loop());
}

/** Makes calls while the client reaches only the impaired member, so that each one keeps returning. */
async function callVictimOnly(
  { measure }: Impaired,
  client: GoClient,
  count: number,
  timeoutMs: number,
): Promise<void> {
  const { connections } = client;
  client.connections = connections.slice(0, 1);
  for (let index = 0; index < count; index++) await measure(client, ...READ, timeoutMs);
  client.connections = connections;
}

for (const [name, endpoints, electionTimeoutMs, call] of [
  ["one endpoint", 1, 1000, READ],
  ["all endpoints", 5, 1000, READ],
  ["one endpoint and a short election timeout", 1, 300, READ],
  ["one endpoint and a lease lookup", 1, 1000, ["Lease/LeaseTimeToLive", new Uint8Array()]],
] as const) {
  test(`Go's client with ${name} outlasts three minutes without a leader`, async () => {
    const s = await startImpaired("plain", { electionTimeoutMs });
    const client = await s.connect(s.all.slice(0, endpoints));
    await s.loseQuorum();
    const duration = s.time(client, call[0], call[1]);
    await s.run(180_000);
    s.heal();
    assertAtMost(await s.finish(duration), 190_000);
  });
}

test("a client that opts in makes few attempts while all members are cut off", async () => {
  const s = await startImpaired();
  const client = Object.assign(await s.connect(s.all), { metadata: OPTED_IN });
  await s.loseQuorum();
  const duration = s.time(client, ...READ);
  await s.run(30_000);
  s.heal();
  assertAtMost(await s.finish(duration), 40_000);
});

test("a client that regains another endpoint in a long outage moves within 3 s", async () => {
  const s = await startImpaired();
  const client = await s.connect([s.victim]);
  await s.cutOff();
  const durations = [];
  for (let index = 0; index < 5; index++) {
    durations.push(s.time(client, ...READ, 200_000).then(s.now));
    await s.run(1000);
  }
  await s.run(100_000);
  client.connections = s.healthy.connections;
  const startMs = s.now();
  assertAtMost(Math.max(...(await s.finish(Promise.all(durations)))) - startMs, 3100);
});

test("a client with one endpoint is served as soon as its member has reconnected", async () => {
  const s = await startImpaired();
  const client = await s.connect([s.victim]);
  await s.cutOff();
  const call = s.time(client, ...READ).then(s.now);
  await s.run(40_000);
  s.heal();
  await s.until(() => s.isolation.state === "connected");
  const startMs = s.now();
  assertAtMost((await s.finish(call)) - startMs, 100);
});

test("a client with all endpoints loses under 60 ms to a member that is behind", async () => {
  const s = await startImpaired();
  const client = await s.connect(s.all);
  await s.fallBehind();
  assertAtMost(await s.measure(client, ...READ), 60);
});

for (const [name, backoffMs, electionTimeoutMs] of [
  ["a nearby client", 25, 1000],
  ["a distant client", 400, 1000],
  ["a very distant client of a cluster with a long election timeout", 650, 3000],
] as const) {
  test(`a member that is behind serves ${name} with one endpoint`, async () => {
    const s = await startImpaired("plain", { electionTimeoutMs });
    const client = Object.assign(await s.connect([s.victim]), { backoffMs });
    const lagMs = 3 * electionTimeoutMs;
    await s.fallBehind(lagMs);
    assertAtMost(await s.measure(client, ...READ), lagMs + 0.6 * electionTimeoutMs + backoffMs);
  });
}

test("a client with two endpoints is not served because round-robin returns a call by chance", async () => {
  const s = await startImpaired();
  const client = await s.connect(s.all.slice(0, 2));
  await s.fallBehind();
  const durations = [];
  for (let index = 0; index < 100; index++) {
    durations.push(s.time(client, "KV/Range", rangeOf(index), TIMEOUT_MS));
    await s.run(1 + s.random.below(60));
  }
  assertAtMost(Math.max(...(await s.finish(Promise.all(durations)))), PROMPT_MS);
});

test("a client that polls one key with deadlines is always redirected", async () => {
  const s = await startImpaired();
  const client = await s.connect(s.all);
  await s.fallBehind();
  assertAtMost(await poll(s, client, () => [...READ, TIMEOUT_MS]), PROMPT_MS);
});

test("a client that reads different keys without deadlines is always redirected", async () => {
  const s = await startImpaired();
  const client = await s.connect(s.all);
  await s.fallBehind();
  assertAtMost(await poll(s, client, (index) => ["KV/Range", rangeOf(index)]), PROMPT_MS);
});

test("a client that writes large values with a common prefix is always redirected", async () => {
  const s = await startImpaired();
  const client = await s.connect(s.all);
  await s.fallBehind();
  const putOf = (index: number) =>
    pb.encodePutRequest({ key: Uint8Array.of(2), value: new Uint8Array(5000).fill(index, 4900) });
  assertAtMost(await poll(s, client, (index) => ["KV/Put", putOf(index)]), PROMPT_MS);
});

for (const deadline of ["no", "a shared"]) {
  test(`a client that marks first attempts and polls one key with ${deadline} deadline is always redirected`, async () => {
    const s = await startImpaired();
    const client = await s.connect(s.all.slice(0, 3));
    client.metadata = { ...OPTED_IN, "kvorum-retry": "false" };
    await s.fallBehind();
    const deadlineMs = deadline === "no" ? Infinity : s.now() + TIMEOUT_MS;
    assertAtMost(await poll(s, client, () => [...READ, deadlineMs - s.now()]), PROMPT_MS);
  });
}

test("a member that is behind serves a client that opts in, but reaches no other endpoint", async () => {
  const s = await startImpaired();
  const client = Object.assign(await s.connect([s.victim]), { metadata: OPTED_IN, backoffMs: 90 });
  await s.fallBehind();
  assertAtMost(await s.measure(client, ...READ), LAG_MS + 700);
});

for (const [name, extra] of [
  ["marks its retries", { "kvorum-retry": "true" }],
  ["does not mark its retries", {}],
] as const) {
  test(`a member that is behind serves a distant client that opts in and ${name}`, async () => {
    const s = await startImpaired();
    const metadata = { ...OPTED_IN, ...extra };
    const client = Object.assign(await s.connect([s.victim]), { metadata, backoffMs: 300 });
    await s.fallBehind();
    assertAtMost(await s.measure(client, ...READ), LAG_MS + 1000);
  });
}

test("a client with all endpoints is redirected while another client's identical call returns", async () => {
  const s = await startImpaired();
  const [single, client] = [await s.connect([s.victim]), await s.connect(s.all)];
  await s.fallBehind();
  void single.call(...READ);
  await s.run(600);
  assertAtMost(await s.measure(client, ...READ), PROMPT_MS);
});

test("a client with one endpoint soon stops paying for redirects", async () => {
  const s = await startImpaired();
  const client = await s.connect([s.victim]);
  await s.fallBehind();
  await callVictimOnly(s, client, 2, TIMEOUT_MS);
  assertAtMost(await s.measure(client, "KV/Put", PUT, TIMEOUT_MS), LAG_MS + 100);
});

for (const [name, earlierCount, returnedCount, timeoutMs] of [
  ["one call has", 0, 1, TIMEOUT_MS],
  ["a few of its many calls have", 3, 2, TIMEOUT_MS],
  ["calls without deadlines have", 0, 3, Infinity],
] as const) {
  test(`a client with all endpoints is still redirected after ${name} returned`, async () => {
    const s = await startImpaired();
    const client = await s.connect(s.all);
    await s.fallBehind();
    const callOthers = () => poll(s, client, (index) => ["KV/Range", rangeOf(index), TIMEOUT_MS]);
    for (let index = 0; index < earlierCount; index++) await callOthers();
    await callVictimOnly(s, client, returnedCount, timeoutMs);
    assertAtMost(await callOthers(), PROMPT_MS);
  });
}

test("a client with one endpoint is not redirected again after it has waited for its token", async () => {
  const s = await startImpaired("password");
  const client = await s.connect(s.all.slice(0, 2));
  await s.fallBehind();
  const [victim, other] = client.connections;
  client.connections = [other!];
  await s.finish(client.logIn());
  client.connections = [victim!];
  assertAtMost(await s.measure(client, "KV/Put", PUT), 2 * LAG_MS + 700);
});

test("a writer with one endpoint waits out an overload instead of getting TooManyRequests", async () => {
  const s = await startImpaired();
  const client = await s.connect([s.victim]);
  await s.fallBehind();
  const { store, replica } = s.victim.life!.member!;
  const untilMs = s.now() + 1000;
  Object.defineProperty(store.backend, "pendingBytes", {
    get: () => (s.now() < untilMs ? Infinity : 0),
  });
  assert.equal(replica.proposals.isAccepting, false);
  assertAtMost(await s.measure(client, "KV/Put", PUT), TIMEOUT_MS);
});

/** Starts reads while the victim lags but has not noticed it yet, and returns their durations. */
async function readBeforeDetection(s: Impaired, client: GoClient): Promise<number[]> {
  s.startLag(6000);
  await s.run(1000);
  const reads = Array.from({ length: 12 }, (_, index) =>
    s.time(client, "KV/Range", rangeOf(index), TIMEOUT_MS),
  );
  return await s.finish(Promise.all(reads));
}

test("a client with one endpoint restarts only one pending read when its member falls behind", async () => {
  const s = await startImpaired();
  const durations = await readBeforeDetection(s, await s.connect([s.victim]));
  assertAtMost(durations.filter((durationMs) => durationMs > 6100).length, 1);
});

test("a client with all endpoints moves all its pending reads when a member falls behind", async () => {
  const s = await startImpaired();
  assertAtMost(Math.max(...(await readBeforeDetection(s, await s.connect(s.all)))), 3000);
});

test("a client with all endpoints moves a new Lock call away from a cut-off member", async () => {
  const s = await startImpaired();
  const client = await s.connect(s.all);
  await s.cutOff();
  assertAtMost(await s.measure(client, "/v3lockpb.Lock/Lock", Uint8Array.of(10, 1, 7)), PROMPT_MS);
});

function rangeOf(index: number): Uint8Array {
  return pb.encodeRangeRequest({ key: Uint8Array.of(2, index) });
}
