import assert from "node:assert/strict";
import { test } from "node:test";
import { ScriptedWatch } from "../testing/scripted-watch.ts";
import { UpstreamWatch } from "./upstream-watch.ts";

function openAt(startRevision: number) {
  const starts: number[] = [];
  const inners: ScriptedWatch[] = [];
  const seen: string[] = [];
  const probes: ScriptedWatch[] = [];
  const watch = new UpstreamWatch(
    (start) => {
      assert.ok(inners.every(({ isCanceled }) => isCanceled));
      starts.push(start);
      inners.push(new ScriptedWatch());
      return inners.at(-1)!;
    },
    startRevision,
    () => probes[probes.push(new ScriptedWatch()) - 1]!,
  );
  void (async () => {
    for await (const { created, canceled, header, events } of watch) {
      const kind = canceled ? "canceled" : created ? "created" : "progress";
      seen.push(events.map(({ kv }) => kv!.modRevision).join() || `${kind} ${header!.revision}`);
    }
  })();
  const inner = () => inners.at(-1)!;
  const create = (revision: number) => inner().respond({ created: true, revision });
  return { watch, starts, seen, inner, create, probes };
}

test("a watch from a future revision starts now, and filters the earlier events", async () => {
  const { starts, seen, inner, create } = openAt(9);
  await create(5);
  await create(5);
  await inner().events(6);
  await inner().respond({ revision: 7 });
  await inner().events(8, 9, 10);
  assert.deepEqual(starts, [9, 0]);
  assert.deepEqual(seen, ["created 5", "progress 7", "9,10"]);
});

test("a replacement that is created after the start revision is replaced again", async () => {
  const { starts, seen, create } = openAt(6);
  for (const revision of [5, 6, 6]) await create(revision);
  assert.deepEqual([starts, seen], [[6, 0, 6], ["created 6"]]);
});

test("a watch that resumes at the next revision is replaced, and counts as interrupted until then", async () => {
  const { watch, starts, inner, create } = openAt(0);
  await create(5);
  assert.equal(watch.interruptionsCount, 0);
  inner().interruptionsCount++;
  await create(5);
  assert.equal(watch.interruptionsCount, 1);
  await create(5);
  assert.deepEqual([starts, watch.interruptionsCount], [[0, 0], 1]);
});

test("only the compaction of a needed revision cancels a watch that started early", async () => {
  for (const [compactRevision, last] of [
    [9, "created 20"],
    [10, "canceled 20"],
  ] as const) {
    const { starts, seen, inner, create } = openAt(9);
    for (const revision of [5, 5, 20]) await create(revision);
    await inner().respond({ canceled: true, compactRevision, revision: 20 });
    assert.deepEqual([starts.at(-1), seen.at(-1)], [compactRevision === 9 ? 9 : 0, last]);
  }
});

test("a watch is canceled if a restored cluster cancels its probe", async () => {
  const { seen, create, probes } = openAt(9);
  await create(5);
  await create(5);
  await probes[0]!.respond({ canceled: true, compactRevision: 6, revision: 5 });
  assert.deepEqual(seen, ["created 5", "canceled 5"]);
});

test("a probe is needed only beyond the next revision, and only until the cluster reaches it", async () => {
  const next = openAt(6);
  await next.create(5);
  assert.equal(next.probes.length, 0);
  const { inner, create, probes } = openAt(9);
  await create(5);
  await create(5);
  await inner().events(7);
  assert.equal(probes[0]!.isCanceled, false);
  await inner().events(8);
  assert.equal(probes[0]!.isCanceled, true);
});
