/** Restores without `--chain` from a shared directory whose chains are damaged or unreadable. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { encodeMetadata, type Manifest } from "../format/metadata.ts";
import { chainName, fullDataName, manifestName } from "../format/names.ts";
import { anchorOf, redact } from "../format/redaction.ts";
import { encodeSegment } from "../format/segment.ts";
import { CHUNK_BYTES } from "../limits.ts";
import { replayTo } from "../replay/replay.ts";
import type { LoadState } from "../replay/replay-state.ts";
import { HOUR_MS, SketchedArchive } from "../testing/sketched-archive.ts";
import { findRestorePoint, type Target } from "./restore-point.ts";

const START_MS = new SketchedArchive().timeMs;
const LATEST: Target = { kind: "latest" };
const index = (value: number): Target => ({ kind: "index", value });
const revision = (value: number): Target => ({ kind: "revision", value });
const hour = (hours: number): Target => ({ kind: "time", value: START_MS + hours * HOUR_MS });

const load: LoadState = async ({ archive, full }) => {
  await archive.checkFull(full);
  const state = { index: full.index, revision: full.revision };
  return Object.assign(state, {
    full,
    async apply(
      entries: readonly { index: number; data: unknown }[],
      _: unknown,
      isDone: () => boolean,
    ) {
      for (const entry of entries) {
        if (entry.index <= state.index || isDone()) continue;
        state.index++;
        if (entry.data !== null) state.revision++;
      }
    },
    digest: () => full.state,
    async finish() {},
    async close() {},
  });
};

/**
 * Writes chains A, B, ... that start at index 0 and revision 0, with one entry per hour. Each word
 * is a segment, in which a letter is a put and "_" is a login. The word "#" is a full snapshot,
 * "!" is a restart of the writer, "<" sets its clock back by a day, and "~" is a heartbeat. "+" puts
 * the clock two hours ahead without a detectable jump. After ">", the writer sees a peer's clock an hour ahead.
 */
async function write(logs: readonly string[], recipients: readonly string[][] = []) {
  const { archive, destination } = new SketchedArchive();
  const { objects, unreadable } = destination;
  const chains: { name: string; segments: string[]; fulls: Manifest[] }[] = [];
  for (const [position, log] of logs.entries()) {
    const writer = Object.assign(new SketchedArchive(), {
      index: 0,
      revision: 0,
      timeMs: START_MS + 1000 * position,
    });
    const chain: (typeof chains)[number] = { name: writer.startChain(), segments: [], fulls: [] };
    chains.push(chain);
    let anchor = { index: 0, sha256: "start" };
    for (const word of `# ${log}`.split(" ")) {
      if (word === "!") writer.clockEpoch++;
      else if (word === "<") writer.jumpClock(-24);
      else if (word === "+") writer.timeMs += 2 * HOUR_MS;
      else if (word === ">") writer.peerOffsetsMs = [HOUR_MS];
      else if (word === "~") writer.heartbeat(1);
      else if (word === "#") {
        chain.fulls.push({ ...writer.full(), anchor });
        writer.destination.objects.set(
          manifestName(chain.name, writer.index),
          encodeMetadata(chain.fulls.at(-1)!),
        );
      } else {
        writer.revision -= word.split("_").length - 1;
        const header = await writer.archive.header(writer.segment(word.length, word.length));
        const entries = [...word].map((letter, i) => ({
          Index: header.first + i,
          Term: 1,
          Type: 0,
          Data: etcdserverpb.encodeInternalRaftRequest(
            letter === "_"
              ? { authenticate: { name: "root" } }
              : { put: { key: Buffer.from(letter) } },
          ),
        }));
        anchor = anchorOf(entries)!;
        const { name, chunks } = await encodeSegment(
          { ...header, anchor },
          redact(entries),
          recipients[position] ?? [],
        );
        writer.destination.objects.set(name, Buffer.concat(chunks));
        chain.segments.push(name);
      }
    }
    for (const [name, bytes] of writer.destination.objects) objects.set(name, bytes);
  }
  const shorten = (text: string) =>
    chains.reduce((short, { name }, i) => short.replaceAll(name, "ABCDE"[i]!), text);
  return {
    destination,
    chains,
    segment: (chain: number, at: number) => chains[chain]!.segments.at(at)!,
    manifest: (chain: number, at: number) =>
      manifestName(chains[chain]!.name, chains[chain]!.fulls[at]!.index),
    lose: (name: string) => objects.delete(name),
    empty: (name: string) => objects.set(name, Buffer.alloc(0)),
    truncate: (name: string) => objects.set(name, objects.get(name)!.subarray(0, -10)),
    deny: (name: string) => unreadable.add(name),
    /** Returns the chain and the index, followed by "?" if there is a warning, or else the error. */
    async restore(target: Target, name = ""): Promise<string> {
      try {
        const point = await findRestorePoint(archive, await archive.chains(), target, name);
        const state = await replayTo({ archive, load, workDirectory: "" }, point);
        return shorten(`${state.full.chain}${state.index}${point.warning === null ? "" : "?"}`);
      } catch (error) {
        return shorten(`${error}`);
      }
    },
  };
}

for (const harm of ["lose", "empty", "truncate", "deny"] as const) {
  test(`a restore falls back to a copy, except with --chain (${harm})`, async () => {
    const shared = await write(["a b c d", "ab c d"]);
    shared[harm](shared.segment(0, 0));
    for (const target of [index(3), revision(3), hour(3.5)])
      assert.equal(await shared.restore(target), "B3");
    assert.equal(await shared.restore(LATEST), "B4");
    assert.match(await shared.restore(LATEST, shared.chains[0]!.name), /use --index 0$/);
  });

  test(`a shorter copy is only advised, and chains are not spliced (${harm})`, async () => {
    const shared = await write(["a b c d", "a b c", "a b"]);
    shared[harm](shared.segment(0, 0));
    assert.match(
      await shared.restore(LATEST),
      /^BackupError: A\/log[^;]*; the last .* --index 3 --chain B$/,
    );
  });
}

test("a damaged end does not select an older state, and does not hide an intact copy", async () => {
  for (const harm of ["empty", "truncate", "deny"] as const) {
    const longer = await write(["a bcd", "a b #"]);
    longer[harm](longer.segment(0, -1));
    assert.match(await longer.restore(LATEST), /A\/log.*index 2.* --chain B$/s);
    const level = await write(["a bc", "ab c"]);
    level[harm](level.segment(0, -1));
    // Another host may find a different history in the unreadable segment.
    assert.match(
      await level.restore(LATEST),
      harm === "deny" ? /2 chains match.*cannot be compared/s : /^B3$/,
    );
    for (const target of [index(1), revision(1)]) assert.equal(await level.restore(target), "B1");
  }
});

test("damage does not turn different histories into copies", async () => {
  const forked = await write(["a b c # d", "a x"]);
  forked.empty(forked.segment(0, 1));
  for (const target of [index(2), revision(2)])
    assert.match(await forked.restore(target), /2 chains match/);
  const linked = await write(["a b c", "a b", "a x"]);
  for (const at of [1, 2]) linked.empty(linked.segment(0, at));
  assert.match(await linked.restore(index(2)), /3 chains match/);
});

test("a transient error fails the restore", async () => {
  const { destination, restore, segment } = await write(["a b", "a b"]);
  const read = destination.read.bind(destination);
  destination.read = (name, ...range) =>
    name === segment(0, 0) ? Promise.reject(new Error("503")) : read(name, ...range);
  for (const target of [LATEST, revision(1), hour(1.5)])
    assert.equal(await restore(target), "Error: 503");
});

test("a missing key selects another copy, but never another index", async () => {
  const recipients = [[await identityToRecipient(await generateIdentity())]];
  assert.equal(await (await write(["a b", "a b"], recipients)).restore(LATEST), "B2");
  assert.match(await (await write(["a b", "a"], recipients)).restore(LATEST), /is encrypted/);
});

test("the last write before any logins proves a copy", async () => {
  for (const short of ["ab_", "ab _ _"]) {
    assert.equal(await (await write([short, "a b__c"])).restore(index(1)), "B1");
    for (const other of ["a x__c", "a bx_c"])
      assert.match(await (await write([short, other])).restore(index(1)), /2 chains match/);
  }
});

test("a time selects a copy whose writer was running, or else the one that saw most", async () => {
  assert.equal(await (await write(["a ! bcd", "a b c d"])).restore(hour(3.5)), "B3");
  assert.equal(await (await write(["a ! bcd", "a b ! cd"])).restore(hour(3.5)), "B2?");
  assert.equal(await (await write(["a ! bcd", "a b c"])).restore(hour(3.5)), "B3?");
  assert.equal(await (await write(["a ! bcd", "a x y"])).restore(hour(3.5)), "A1?");
});

test("a copy whose clock went back does not move a time to a later state", async () => {
  assert.equal(await (await write(["a ! bcd", "a < b c d"])).restore(hour(1.5)), "A1?");
});

test("a copy that passed a time twice is not overruled by one that ended before it", async () => {
  const { restore } = await write(["a ! bcd < e", "a"]);
  assert.match(await restore(hour(2.5)), /more than once/);
});

test("an unreadable object does not change the index of a time", async () => {
  const { deny, destination, manifest, restore, segment } = await write(["a bc d", "a b c d"]);
  assert.equal(await restore(hour(2.5)), "A1");
  for (const name of [segment(0, 1), manifest(0, 0)]) {
    deny(name);
    assert.match(await restore(hour(2.5)), /unreadable.* --index 2 --chain B$/);
    destination.unreadable.clear();
  }
  deny(segment(1, 1));
  assert.match(await restore(hour(2.5)), /unreadable.*--chain A --index 1/s);
});

test("an unreadable object does not change the index of a revision", async () => {
  for (const [log, expected] of [
    ["a b _ # c", /unreadable.* --index 3 --chain A$/],
    ["a b # c", /^A2$/],
  ] as const) {
    const { chains, deny, destination, manifest, restore } = await write([log]);
    assert.equal(await restore(revision(2)), "A2");
    for (const name of [manifest(0, 0), fullDataName(chains[0]!.fulls[0]!, "db")]) {
      deny(name);
      assert.match(await restore(revision(2)), expected);
      destination.unreadable.clear();
    }
  }
});

test("a copy's log takes precedence over a later snapshot at the same revision", async () => {
  const { restore, segment, truncate } = await write(["a b _ # c", "a b _ c"]);
  truncate(segment(0, 0));
  assert.equal(await restore(revision(2)), "B2");
});

test("an unreadable manifest or heartbeat still marks the end of its chain", async () => {
  for (const log of ["a b #", "a b ~"]) {
    const { deny, destination, lose, restore, segment } = await write([log]);
    lose(segment(0, 1));
    deny([...destination.objects.keys()].at(-1)!);
    assert.match(await restore(LATEST), /unreadable.* --index 1$/);
  }
});

test("a copy without a usable manifest matters only if it reaches further", async () => {
  for (const harm of ["lose", "deny"] as const) {
    for (const [log, expected] of [
      ["a b", /^A2$/],
      ["a b c", /B has no full .* --chain A$/],
    ] as const) {
      const shared = await write(["a b ~ ~", log]);
      shared[harm](shared.manifest(1, 0));
      assert.match(await shared.restore(LATEST), expected);
    }
  }
});

test("an unreadable chain from before a reset still needs --chain", async () => {
  const { chains, deny, destination, manifest, restore } = await write(["a b c"]);
  const old = chainName(START_MS - HOUR_MS, "00000009");
  destination.objects.set(manifestName(old, 2), Buffer.alloc(1));
  deny(manifestName(old, 2));
  assert.equal(await restore(LATEST), "A3");
  destination.objects.set(
    manifest(0, 0),
    encodeMetadata({ ...chains[0]!.fulls[0]!, chainsAhead: [old] }),
  );
  for (const target of [LATEST, index(2), revision(2), hour(2.5)])
    assert.match(await restore(target), /another history.* --chain A$/);
  assert.equal(await restore(index(3)), "A3");
});

test("a header's anchor that may be a login does not disprove a copy", async () => {
  const { restore, segment, truncate } = await write(["a b_", "a b_c"]);
  truncate(segment(0, 1));
  assert.equal(await restore(index(2)), "B2");
});

const [RIGHT, AHEAD] = ["a b c d e f", "+ a b c d e f"];
for (const [logs, candidates] of [
  [[AHEAD, RIGHT, RIGHT], "A1 B3 C3"],
  [[RIGHT, AHEAD, RIGHT], "A3 B1 C3"],
  [[AHEAD, RIGHT], "A1 B3"],
  [[`> ${RIGHT}`], "A2 A3"],
  [[`> ${RIGHT}`, "a ! bcdef"], "A2 A3 B1"],
] as const) {
  test(`a time fails and lists ${candidates} if the clocks disagree`, async () => {
    const message = await (await write(logs)).restore(hour(3.5));
    assert.match(message, /clocks disagree/);
    const listed = [...message.matchAll(/--chain (\w) --index (\d)/g)].map(
      ([, a, b]) => `${a}${b}`,
    );
    assert.equal(listed.sort().join(" "), candidates);
  });
}

test("a time succeeds if no clock selects another state, and --chain chooses a clock", async () => {
  assert.equal(await (await write([RIGHT, "a", "a"])).restore(hour(3.5)), "A3");
  assert.equal(await (await write(["> a bcd e"])).restore(hour(3.5)), "A1");
  const { chains, restore } = await write([`> ${RIGHT}`]);
  assert.equal(await restore(hour(3.5), chains[0]!.name), "A3?");
});

test("a time fails if an unreadable object of a copy could contradict it", async () => {
  const { deny, destination, manifest, restore, segment } = await write([RIGHT, RIGHT, RIGHT]);
  for (const name of [segment(2, 3), manifest(2, 0)]) {
    deny(name);
    assert.match(await restore(hour(3.5)), /C.* is unreadable.*--chain A --index 3/s);
    destination.unreadable.clear();
  }
  deny(segment(2, 0));
  assert.equal(await restore(hour(3.5)), "A3");
});

test("a search for the last write reads each segment of logins only a few times", async () => {
  const logins = Array.from({ length: 40 }, () => "__").join(" ");
  const shared = await write([`a ${logins}`, `a_ # ${logins}`]);
  for (const name of [shared.manifest(1, 0), shared.segment(1, 0)]) shared.lose(name);
  const { destination } = shared;
  const read = destination.read.bind(destination);
  let readsCount = 0;
  destination.read = (...range) => {
    readsCount++;
    return read(...range);
  };
  await shared.restore(revision(1));
  assert.ok(readsCount < 10 * 80, `${readsCount} reads`);
});

test("a replay fetches segments ahead, but none past its target", async () => {
  const { destination, restore, chains } = await write(["a b _ c d e"]);
  const read = destination.read.bind(destination);
  for (const target of [index(4), revision(3)]) {
    const requested: number[] = [];
    let [inFlight, mostInFlight] = [0, 0];
    destination.read = async (name, offset, length) => {
      if (length === CHUNK_BYTES && name.endsWith(".seg"))
        requested.push(chains[0]!.segments.indexOf(name));
      mostInFlight = Math.max(mostInFlight, ++inFlight);
      return read(name, offset, length).finally(() => inFlight--);
    };
    assert.equal(await restore(target), "A4");
    assert.deepEqual(requested, [0, 1, 2, 3]);
    assert.ok(mostInFlight >= 3);
  }
});
