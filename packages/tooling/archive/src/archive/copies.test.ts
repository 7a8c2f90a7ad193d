import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import { encodeMetadata } from "../format/metadata.ts";
import { manifestName } from "../format/names.ts";
import { anchorOf } from "../format/redaction.ts";
import { encodeSegment } from "../format/segment.ts";
import { SketchedArchive } from "../testing/sketched-archive.ts";
import { findRestorePoint, type Target } from "./restore-point.ts";

interface Options {
  readonly isCorrupt?: boolean;
  readonly hasOwnClusters?: boolean;
}

/**
 * Writes concurrent chains with one segment per word and one entry per letter. Returns the position
 * of the selected chain.
 */
async function select(
  logs: readonly string[],
  target: Target,
  options: Options = {},
): Promise<number> {
  const { archive, destination } = new SketchedArchive();
  const names: string[] = [];
  for (const log of logs) {
    const writer = new SketchedArchive();
    writer.timeMs += 1000 * names.length;
    if (options.hasOwnClusters) writer.clusterId = `c${names.length}`;
    names.push(writer.startChain());
    for (const word of log.split(" ")) {
      const header = await writer.archive.header(writer.segment(word.length, 1));
      const entries = [...word].map((letter, i) => ({
        index: header.first + i,
        term: 1,
        type: 0,
        data: etcdserverpb.encodeInternalRaftRequest({ put: { key: Buffer.from(letter) } }),
      }));
      const anchor = anchorOf(
        entries.map(({ index, data }) => ({ Index: index, Term: 1, Type: 0, Data: data })),
      );
      const segment = await encodeSegment({ ...header, anchor }, entries, []);
      const bytes = Buffer.concat(segment.chunks);
      if (options.isCorrupt) bytes.fill(0xff, bytes.length - 4);
      writer.destination.objects.set(segment.name, bytes);
    }
    for (const [name, bytes] of writer.destination.objects) destination.objects.set(name, bytes);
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

for (const options of [{ isCorrupt: true }, { hasOwnClusters: true }]) {
  test(`equal entries prove nothing with ${JSON.stringify(options)}`, async () => {
    await assert.rejects(
      select(["ab", "abc"], { kind: "index", value: 7 }, options),
      /2 chains match/,
    );
  });
}

test("chains without segments are copies only if their snapshots have equal anchors", async () => {
  async function find(...hashes: (string | null)[]) {
    const writer = new SketchedArchive();
    const { archive, destination, index } = writer;
    const names = hashes.map((hash) => {
      const name = writer.startChain();
      const anchor = hash === null ? null : { index, sha256: hash.repeat(64) };
      destination.objects.set(
        manifestName(name, index),
        encodeMetadata({ ...writer.full(), anchor }),
      );
      return name;
    });
    const target = { kind: "index", value: index } as const;
    const { chain } = await findRestorePoint(archive, await archive.chains(), target, "");
    return names.indexOf(chain.name);
  }
  assert.equal(await find("a", "a", "a"), 0);
  await assert.rejects(find("a", "a", "b"), /3 chains match/);
  await assert.rejects(find("a", "a", null), /3 chains match/);
  await assert.rejects(find(null, "a", "a"), /3 chains match/);
});

test("the last entry decides, wherever the chains' segments start", async () => {
  const target = { kind: "index", value: 6 } as const;
  assert.equal(await select(["a bc", "ab cd e"], target), 1);
  await assert.rejects(select(["a bx", "ab cd e"], target), /2 chains match/);
});
