import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { CatalogView, DEFAULT_LAYOUT } from "@kvorum/catalog";
import { type HandoverPorts, liveSuccessors, untilSampleAgrees } from "./handover.ts";

const { signal } = new AbortController();

function setUp(overrides: Partial<HandoverPorts>, time = new FakeTime()) {
  const view = new CatalogView(DEFAULT_LAYOUT);
  let revision = 1;
  const set = (key: string, value: object | null, lease: bigint | null = null) => {
    const valueBytes = utf8ToBytes(JSON.stringify(value));
    const entry = value && { valueBytes, revision: ++revision, createRevision: 1, lease };
    view.apply([{ key, entry }], revision);
  };
  for (const id of [1n, 2n, 3n])
    set(`kvorum/catalog/checkers/${id}`, { name: "m", canProbe: true, ...DEFAULT_LAYOUT }, id);
  const ports: HandoverPorts = {
    view,
    clock: time,
    timers: time,
    raftTerm: () => 1,
    remainingSeconds: async () => null,
    probe: async () => ({ state: "critical", reason: "" }),
    ...overrides,
  };
  return { time, ports, set };
}

test("only a member that renews its lease is a successor, even across an election", async () => {
  for (const electionMs of [1000, 100_000]) {
    for (const liveId of [null, 3n]) {
      const time = new FakeTime();
      const startMs = time.monotonicMs();
      const nowMs = () => time.monotonicMs() - startMs;
      const { ports } = setUp(
        {
          raftTerm: () => nowMs() >= electionMs,
          async remainingSeconds(lease) {
            const ageMs = nowMs() >= electionMs ? nowMs() - electionMs : nowMs();
            return Math.floor((4999 - (lease === liveId ? ageMs % 1667 : ageMs)) / 1000);
          },
        },
        time,
      );
      const first = liveSuccessors(ports, "1", 3000, signal).next();
      await time.advanceSettled(5000);
      assert.equal((await first).value, liveId?.toString());
    }
  }
});

test("a checker returns once most of its sample passes or is unlisted, or after a minute", async () => {
  for (const outcome of ["passes", "is unlisted", "stays unreachable"]) {
    const passing = new Set<string>();
    const { time, ports, set } = setUp({
      probe: async ({ id }) => ({ state: passing.has(id) ? "passing" : "critical", reason: "" }),
    });
    const sample = ["a", "b", "c", "d"].map((id) => ({ service: "web", id }));
    for (const { id } of sample) {
      set(`kvorum/catalog/services/web/${id}/definition`, {
        address: "a:1",
        checks: [{ type: "tcp" }],
      });
      set(`services/web/${id}`, { address: "a:1" });
    }
    let hasReturned = false;
    void untilSampleAgrees(ports, sample, signal).then(() => {
      hasReturned = true;
    });
    passing.add("a").add("b");
    await time.advanceSettled(10_000);
    assert.equal(hasReturned, false);
    if (outcome === "passes") passing.add("c");
    if (outcome === "is unlisted") set("services/web/c", null);
    await time.advanceSettled(1500);
    assert.equal(hasReturned, outcome !== "stays unreachable", outcome);
    await time.advanceSettled(50_000);
    assert.equal(hasReturned, true);
  }
});
