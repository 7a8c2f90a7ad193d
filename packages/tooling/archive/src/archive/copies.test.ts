import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import { anchorOf } from "../format/redaction.ts";
import { encodeSegment } from "../format/segment.ts";
import { SketchedArchive } from "../testing/sketched-archive.ts";
import { findRestorePoint, type Target } from "./restore-point.ts";

/** Writes concurrent chains with one entry per letter, and returns the position of the selected one. */
async function select(logs: readonly string[], target: Target): Promise<number> {
  const { archive, destination } = new SketchedArchive();
  const names: string[] = [];
  for (const log of logs) {
    const writer = new SketchedArchive();
    writer.timeMs += 1000 * names.length;
    names.push(writer.startChain());
    const header = await writer.archive.header(writer.segment(log.length, 1));
    const entries = [...log].map((letter, i) => ({
      index: header.first + i,
      term: 1,
      type: 0,
      data: etcdserverpb.encodeInternalRaftRequest({ put: { key: Buffer.from(letter) } }),
    }));
    const anchor = anchorOf(
      entries.map(({ index, data }) => ({ Index: index, Term: 1, Type: 0, Data: data })),
    );
    const segment = await encodeSegment({ ...header, anchor }, entries, []);
    for (const [name, bytes] of writer.destination.objects) destination.objects.set(name, bytes);
    destination.objects.set(segment.name, Buffer.concat(segment.chunks));
  }
  const { chain } = await findRestorePoint(archive, await archive.chains(), target, "");
  return names.indexOf(chain.name);
}

for (const target of [
  { kind: "latest" },
  { kind: "revision", value: 2 },
  { kind: "index", value: 6 },
  { kind: "time", value: Date.UTC(2026, 0, 1, 0, 30) },
] as const) {
  test(`of several copies of one history, the first that reaches furthest is selected (${target.kind})`, async () => {
    assert.equal(await select(["abc", "abc", "abc"], target), 0);
    assert.equal(await select(["ab", "abcd", "abcd"], target), 1);
  });

  test(`different histories with equal positions need --chain (${target.kind})`, async () => {
    await assert.rejects(
      select(["abc", "abc", "abx"], target),
      /3 chains match.*(\n {2}--chain \S+){3}$/s,
    );
  });
}

test("a shorter chain that has diverged is not a copy", async () => {
  await assert.rejects(select(["ax", "abc"], { kind: "index", value: 7 }), /2 chains match/);
});
