/** Compares `Member.committedAfterMs` with the true commit times, in simulated time. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { type ScriptedCluster, start } from "../testing/scripted-cluster.ts";

type Victim = ScriptedCluster["leader"];
const STEP_MS = 50;

after(setWalDefaults(65_536));

/** Every member samples its bound as the history feature does, and each bound is checked. */
async function observe(size: number) {
  const fixture = await start(size);
  const { members } = fixture.cluster;
  const committedMs: number[] = [];
  const sampled = new Map(members.map((one) => [one, one.life!.member!.store.appliedIndex]));
  const slackMs = new Map<Victim, number>();
  const step = async (isSampling: boolean) => {
    await fixture.run(STEP_MS);
    const committed = Math.max(...members.map(({ life }) => life!.node!.committedIndex));
    while (committedMs.length <= committed) committedMs.push(fixture.network.scheduler.nowMs);
    for (const one of isSampling ? members : []) {
      const { member, process } = one.life!;
      const index = sampled.get(one)!;
      if (process.isPaused || member!.store.appliedIndex === index) continue;
      const slack =
        process.monotonicAt(committedMs[index + 1]!) - member!.replica.committedAfterMs(index);
      assert.ok(slack >= 0, `${one.name} dates entry ${index + 1} ${-slack} ms after its commit`);
      slackMs.set(one, slack);
      sampled.set(one, member!.store.appliedIndex);
    }
  };
  const pass = async (durationMs: number, writer?: Victim) => {
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += STEP_MS) {
      if (writer !== undefined && elapsedMs % 200 === 0) fixture.put(writer);
      await step(elapsedMs % 250 === 0);
    }
  };
  const links = (group: readonly Victim[], change: (from: string, to: string) => void) => {
    for (const { name } of group) {
      for (const other of members.filter((one) => !group.includes(one))) {
        change(name, other.name);
        change(other.name, name);
      }
    }
  };
  const assertPrecise = async () => {
    await pass(6000);
    fixture.put(fixture.cluster.leader()!);
    await pass(500);
    for (const one of members) {
      const limitMs = one === fixture.cluster.leader() ? 200 : 1300;
      assert.ok(slackMs.get(one)! < limitMs, `${one.name}: ${slackMs.get(one)} ms early`);
    }
  };
  return { ...fixture, pass, links, assertPrecise };
}

test("a write after an idle period has a close bound on every member", async () => {
  for (const size of [1, 3]) await (await observe(size)).assertPrecise();
});

test("a deposed leader and its follower do not date the new leader's writes too late", async () => {
  const { leader, followers, network, pass, links, assertPrecise } = await observe(5);
  const minority = [leader, followers[0]!];
  links(minority, (from, to) => network.cut(from, to));
  // The others elect a leader while the old one still sends appends.
  const successor = followers[1]!.life!;
  successor.process.deliver(() => successor.node!.campaign());
  await pass(6000, leader);
  links(minority, (from, to) => network.heal(from, to));
  await assertPrecise();
});

for (const role of ["leader", "follower"] as const) {
  test(`a paused ${role} does not trust the messages that waited for it`, async () => {
    const { leader, followers, pass, assertPrecise } = await observe(3);
    const { process } = (role === "leader" ? leader : followers[0]!).life!;
    process.pause();
    await pass(8000, followers[1]);
    process.resume();
    await assertPrecise();
  });

  test(`a ${role} that was cut off does not date the missed writes too late`, async () => {
    const { leader, followers, network, pass, links, assertPrecise } = await observe(3);
    const victim = [role === "leader" ? leader : followers[0]!];
    links(victim, (from, to) => network.cut(from, to));
    await pass(8000, followers[1]);
    links(victim, (from, to) => network.heal(from, to));
    await assertPrecise();
  });
}

test("appends that arrive later than heartbeats do not make a bound too late", async () => {
  const { leader, followers, network, pass } = await observe(3);
  network.delayAppends(leader.name, followers[0]!.name, 900);
  await pass(4000, leader);
});

test("appends that a clogged link delivers late are not trusted", async () => {
  const { leader, followers, network, pass, assertPrecise } = await observe(3);
  network.clog(leader.name, followers[0]!.name, 1700);
  await pass(1700, leader);
  await assertPrecise();
});
