import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import { MemoryBackend } from "../testing/memory-backend.ts";
import { Keyspace, type WriteOptions } from "./keyspace.ts";
import { KeyspaceError } from "./keyspace-error.ts";
import type { KeyspaceEvent, NodeView } from "./keyspace-event.ts";
import { eventJson } from "./keyspace-json.ts";
import { KeyspaceRecords } from "./keyspace-records.ts";
import { EXPIRIES_AT_ONCE, EXPIRIES_PER_ENTRY, HISTORY_EVENTS, REMOVED_AT_ONCE } from "./limits.ts";

const SEED = testSeed(1);
const SECOND = 1_000_000_000n;
const NOW = 1_800_000_000n * SECOND;
const ALL = { isRecursive: true, isSorted: true };
const PLAIN: WriteOptions = { value: "", expiration: null, isRefresh: false };
const ANY = { previousValue: "", previousIndex: 0n };

function open(backend = new MemoryBackend()): { keyspace: Keyspace; backend: MemoryBackend } {
  return { keyspace: new Keyspace(new KeyspaceRecords(backend, { isNew: true })), backend };
}

function set(keyspace: Keyspace, key: string, value: string, expiration: bigint | null = null) {
  return keyspace.set(`/1${key}`, { ...PLAIN, value, expiration, isDirectory: false });
}

function makeDirectory(keyspace: Keyspace, key: string, expiration: bigint | null = null) {
  return keyspace.set(`/1${key}`, { ...PLAIN, expiration, isDirectory: true });
}

const json = (event: KeyspaceEvent): string => eventJson(event, { root: "/1", now: NOW });

function fails(kind: KeyspaceError["kind"], reason: string, action: () => unknown): void {
  assert.throws(action, (error) => {
    assert.ok(error instanceof KeyspaceError, String(error));
    assert.deepEqual([error.kind, error.reason], [kind, reason]);
    return true;
  });
}

test("set() creates a key; overwriting it assigns a new createdIndex and clears the TTL", () => {
  const { keyspace } = open();
  assert.equal(
    json(set(keyspace, "/a", "x", NOW + 5n * SECOND)),
    '{"action":"set","node":{"key":"/a","value":"x","expiration":"2027-01-15T08:00:05Z","ttl":5,' +
      '"modifiedIndex":1,"createdIndex":1}}',
  );
  assert.equal(
    json(set(keyspace, "/a", "y")),
    '{"action":"set","node":{"key":"/a","value":"y","modifiedIndex":2,"createdIndex":2},' +
      '"prevNode":{"key":"/a","value":"x","expiration":"2027-01-15T08:00:05Z","ttl":5,' +
      '"modifiedIndex":1,"createdIndex":1}}',
  );
  assert.equal(keyspace.nextExpiration, null);
});

test("updating a directory's TTL does not change its stored index", () => {
  const { keyspace } = open();
  makeDirectory(keyspace, "/d");
  const first = keyspace.update("/1/d", { ...PLAIN, expiration: NOW });
  const second = keyspace.update("/1/d", PLAIN);
  assert.deepEqual(
    [first.node.modifiedIndex, second.node.modifiedIndex, second.previous!.modifiedIndex],
    [2, 3, 1],
  );
});

test("a failed request reports the offending key and changes nothing", () => {
  const { keyspace, backend } = open();
  set(keyspace, "/a/b", "x");
  makeDirectory(keyspace, "/d");
  const before = backend.pendingOperations;
  const deletion = { isDirectory: false, isRecursive: false };
  fails("keyNotFound", "/1/no", () => keyspace.get("/1/no/way", ALL));
  fails("notADirectory", "/1/a/b", () => set(keyspace, "/a/b/c/d", "y"));
  fails("notADirectory", "/1/a/b", () => keyspace.get("/1/a/b/c", ALL));
  fails("notAFile", "/1/d", () => set(keyspace, "/d", "y"));
  fails("notAFile", "/1/d", () => makeDirectory(keyspace, "/d"));
  fails("notAFile", "/1/d", () => keyspace.update("/1/d", { ...PLAIN, value: "y" }));
  fails("notAFile", "/1/d", () => keyspace.compareAndSwap("/1/d", ANY, PLAIN));
  fails("notAFile", "/1/a", () => keyspace.delete("/1/a", deletion));
  fails("directoryNotEmpty", "/1/a", () =>
    keyspace.delete("/1/a", { ...deletion, isDirectory: true }),
  );
  fails("rootReadOnly", "/", () => set(keyspace, "/", "y"));
  fails("rootReadOnly", "/", () => keyspace.delete("/1", { isDirectory: true, isRecursive: true }));
  fails("keyExists", "/1/d", () =>
    keyspace.create("/1/d", { ...PLAIN, isDirectory: true, isInOrder: false }),
  );
  fails("compareFailed", "[q != x] [7 != 1]", () =>
    keyspace.compareAndDelete("/1/a/b", { previousValue: "q", previousIndex: 7n }),
  );
  assert.deepEqual([keyspace.index, backend.pendingOperations], [2, before]);
});

test("in-order keys are named by their index, ascending", () => {
  const { keyspace } = open();
  const create = () => keyspace.create("/1/q", { ...PLAIN, isDirectory: false, isInOrder: true });
  assert.equal(create().node.path, "/1/q/00000000000000000001");
  set(keyspace, "/other", "x");
  assert.equal(create().node.path, "/1/q/00000000000000000003");
});

test("expire() removes nodes in expiration order, with one event per directory", () => {
  const { keyspace } = open();
  const seen: string[] = [];
  makeDirectory(keyspace, "/d", NOW + 2n * SECOND);
  set(keyspace, "/d/x", "1", NOW + 3n * SECOND);
  set(keyspace, "/a", "2", NOW + SECOND);
  set(keyspace, "/b", "3", NOW + 9n * SECOND);
  keyspace.watch(
    {
      path: "/1",
      isRecursive: true,
      isStream: true,
      end: () => {},
      deliver: ({ action, node }) => seen.push(`${action} ${node.path} ${node.modifiedIndex}`),
    },
    0,
  );
  keyspace.expire(NOW + 4n * SECOND);
  assert.deepEqual(seen, ["expire /1/a 5", "expire /1/d 6"]);
  assert.equal(keyspace.nextExpiration, NOW + 9n * SECOND);
});

test("a refresh keeps the value, consumes an index and notifies no watchers", () => {
  const { keyspace } = open();
  set(keyspace, "/a", "x", NOW);
  let delivered = 0;
  const watch = {
    path: "/1/a",
    isRecursive: false,
    isStream: true,
    end: () => {},
    deliver: () => delivered++,
  };
  keyspace.watch(watch, 0);
  const refresh = { value: "", expiration: NOW + SECOND, isRefresh: true };
  assert.equal(keyspace.update("/1/a", refresh).node.value, "x");
  keyspace.watch(watch, 2);
  assert.deepEqual([keyspace.index, delivered], [2, 0]);
  set(keyspace, "/a", "y");
  assert.equal(delivered, 2);
});

test("watchers see changes to their path and its descendants, and the removal of an ancestor", () => {
  const { keyspace } = open();
  const seen: string[] = [];
  const watch = (name: string, path: string, isRecursive: boolean): (() => void) =>
    keyspace.watch(
      {
        path,
        isRecursive,
        isStream: true,
        end: () => {},
        deliver: (event) => seen.push(`${name} ${event.action} ${event.node.path}`),
      },
      0,
    );
  set(keyspace, "/d/e/f", "1");
  watch("exact", "/1/d/e/f", false);
  watch("directory", "/1/d", false);
  watch("tree", "/1/d", true);
  const end = watch("hidden", "/1/d/_h", true);
  watch("missing", "/1/d/none", false);
  const take = (): string[] => seen.splice(0).sort();
  set(keyspace, "/d/e/f", "2");
  assert.deepEqual(take(), ["exact set /1/d/e/f", "tree set /1/d/e/f"]);
  set(keyspace, "/d/_h/x", "2");
  assert.deepEqual(take(), ["hidden set /1/d/_h/x"]);
  end();
  set(keyspace, "/d/_h/x", "3");
  assert.deepEqual(take(), []);
  keyspace.delete("/1/d", { isDirectory: true, isRecursive: true });
  assert.deepEqual(take(), ["directory delete /1/d", "exact delete /1/d", "tree delete /1/d"]);
  assert.equal(keyspace.watchersCount, 4);
});

test("watch() replays events in the history and rejects older indexes", () => {
  const { keyspace } = open();
  for (let i = 0; i < HISTORY_EVENTS + 5; i++) set(keyspace, `/${i % 2}`, String(i));
  const seen: (string | null)[] = [];
  const watch = {
    path: "/1/0",
    isRecursive: false,
    isStream: false,
    end: () => {},
    deliver: ({ node }: KeyspaceEvent) => seen.push(node.value),
  };
  fails("indexCleared", "the requested history has been cleared [6/5]", () =>
    keyspace.watch(watch, 5),
  );
  keyspace.watch(watch, 6);
  assert.deepEqual(seen, ["6"]);
  // A watch on a future index skips the events before that index.
  keyspace.watch(watch, keyspace.index + 3);
  for (let i = 0; i < 4; i++) set(keyspace, "/0", `late ${i}`);
  assert.deepEqual(seen, ["6", "late 2"]);
});

test("settle() sets the index of a store that predates the keyspace to the entry's index, once", () => {
  const backend = new MemoryBackend();
  const records = new KeyspaceRecords(backend, { isNew: false });
  const keyspace = new Keyspace(records);
  keyspace.noteInternalChange("set", "/0/version");
  keyspace.settle(700);
  keyspace.settle(800);
  assert.equal(set(keyspace, "/a", "x").node.modifiedIndex, 701);
  assert.deepEqual(new Keyspace(records).index, 701);
});

test("random requests match a map-based model, including after a restart", () => {
  const random = new SeededRandom(SEED);
  for (let round = 0; round < 40; round++) {
    const { keyspace: first, backend } = open();
    let keyspace = first;
    const model = new Map<string, string | null>();
    for (let step = 0; step < 120; step++) {
      const depth = 1 + random.below(3);
      const parts = Array.from({ length: depth }, () => `/${"ab-_"[random.below(4)]}`);
      const key = parts.join("");
      const context = `seed ${SEED}, round ${round}, step ${step}, ${key}`;
      const parents = parts.map((_, i) => parts.slice(0, i).join("")).slice(1);
      const isBlocked = parents.some((path) => typeof model.get(path) === "string");
      const below = [...model.keys()].filter((path) => path.startsWith(`${key}/`));
      let isPossible: boolean;
      let run: () => unknown;
      switch (random.below(4)) {
        case 0:
        case 1: {
          const isDirectory = random.chance(1, 4);
          isPossible = !isBlocked && model.get(key) !== null;
          run = () =>
            keyspace.set(`/1${key}`, {
              ...PLAIN,
              value: isDirectory ? "" : `${step}`,
              isDirectory,
            });
          if (!isPossible) break;
          for (const parent of parents) if (!model.has(parent)) model.set(parent, null);
          model.set(key, isDirectory ? null : `${step}`);
          break;
        }
        case 2:
          isPossible = model.has(key);
          run = () => keyspace.delete(`/1${key}`, { isDirectory: false, isRecursive: true });
          for (const path of [key, ...below]) model.delete(path);
          break;
        default:
          isPossible = true;
          run = () => {
            keyspace = open(backend).keyspace;
          };
      }
      if (isPossible) run();
      else assert.throws(run, KeyspaceError, context);
      const expected = [...model].sort(([a], [b]) => (a < b ? -1 : 1));
      assert.deepEqual(contentOf(keyspace), expected, context);
    }
  }
});

/** Returns all paths and values, including hidden nodes. A directory's value is null. */
function contentOf(keyspace: Keyspace): (readonly [string, string | null])[] {
  const content: (readonly [string, string | null])[] = [];
  const visit = (path: string): void => {
    for (const name of keyspace.namesIn(path)) {
      const child = `${path}/${name}`;
      content.push([child.slice(2), keyspace.valueOf(child)]);
      visit(child);
    }
  };
  visit("/1");
  return content.sort(([a], [b]) => (a < b ? -1 : 1));
}

test("listings omit hidden nodes and are sorted in byte order", () => {
  const { keyspace } = open();
  for (const key of ["/d/b", "/d/_x", "/d/a/_y/z", "/d/a/c", "/d/\u00fc"]) set(keyspace, key, "");
  const paths = (node: NodeView): string[] => [node.path, ...(node.nodes ?? []).flatMap(paths)];
  assert.deepEqual(paths(keyspace.get("/1/d", ALL).node), [
    "/1/d",
    "/1/d/a",
    "/1/d/a/c",
    "/1/d/b",
    "/1/d/\u00fc",
  ]);
  assert.deepEqual(paths(keyspace.get("/1/d/a/_y", ALL).node), ["/1/d/a/_y", "/1/d/a/_y/z"]);
});

/** Returns the JSON of the live tree and of a tree reloaded from `backend`. */
function shown(keyspace: Keyspace, backend: MemoryBackend): readonly [string, string] {
  const again = new Keyspace(new KeyspaceRecords(backend, { isNew: false }));
  return [keyspace, again].map((one) => json(one.get("/1", ALL))) as [string, string];
}

test("a large tree is deleted immediately and its records later, even if its paths are reused", () => {
  const { keyspace, backend } = open();
  const fill = (value: string): void => {
    for (let i = 0; i <= REMOVED_AT_ONCE; i++) set(keyspace, `/d/${i % 7}/${i}`, value, NOW);
  };
  const received: string[] = [];
  for (const path of ["/1/d/3/3", "/1/d/3/none", "/1/d/4"]) {
    const deliver = (event: KeyspaceEvent): void => void received.push(`${path} ${event.action}`);
    keyspace.watch({ path, isRecursive: false, isStream: true, deliver, end: () => {} }, 0);
  }
  fill("old");
  received.length = 0;
  const recordsCount = countRecords(backend);
  keyspace.delete("/1/d", { isDirectory: false, isRecursive: true });
  assert.deepEqual(received.sort(), ["/1/d/3/3 delete", "/1/d/4 delete"]);
  assert.equal(json(keyspace.get("/1", ALL)), '{"action":"get","node":{"dir":true}}');
  assert.ok(keyspace.hasLeftovers && countRecords(backend) >= recordsCount - 1);
  // Create and delete a second generation, then create a third and keep it.
  fill("newer");
  keyspace.delete("/1/d", { isDirectory: false, isRecursive: true });
  set(keyspace, "/d/3/3", "newest");
  set(keyspace, "/other", "x");
  const { index } = keyspace;
  keyspace.expire(NOW);
  assert.equal(keyspace.index, index, "deleted nodes do not expire");
  while (keyspace.hasLeftovers) {
    const [now, afterStart] = shown(keyspace, copyOf(backend));
    assert.equal(afterStart, now);
    keyspace.deleteLeftovers(50);
  }
  const [now, afterStart] = shown(keyspace, backend);
  assert.equal(afterStart, now);
  assert.match(now, /"value":"newest"/);
  const nodes = [...recordsOf(backend)].filter((name) => name.startsWith("v2/node"));
  assert.deepEqual(
    nodes.sort(),
    ["", "/3", "/3/3"].map((path) => `v2/node/1/d${path}`).concat("v2/node/1/other"),
  );
  assert.ok(![...recordsOf(backend)].some((name) => name.startsWith("v2/gone/")));
});

test("each entry expires a bounded number of nodes, earliest first", () => {
  const { keyspace } = open();
  const random = new SeededRandom(SEED);
  const count = EXPIRIES_AT_ONCE + 2 * EXPIRIES_PER_ENTRY;
  const ends = Array.from({ length: count }, (_, i) => NOW + BigInt(i));
  for (const end of [...ends].sort(() => random.below(3) - 1)) set(keyspace, `/${end}`, "", end);
  const later = NOW + SECOND;
  set(keyspace, "/later", "", later);
  assert.deepEqual(keyspace.nextExpiries(NOW - 1n), []);
  const now = later - 1n;
  const steps: number[] = [];
  const rounds: bigint[] = [];
  for (let times = keyspace.nextExpiries(now); times.length > 0;) {
    rounds.push(times.at(-1)!);
    for (const time of times) {
      const before = keyspace.index;
      keyspace.expire(time);
      steps.push(keyspace.index - before);
    }
    times = keyspace.nextExpiries(now);
  }
  const expected = Array.from({ length: count / EXPIRIES_PER_ENTRY }, () => EXPIRIES_PER_ENTRY);
  assert.deepEqual(steps, expected, `seed ${SEED}`);
  assert.deepEqual(rounds, [ends[EXPIRIES_AT_ONCE - 1], now]);
  assert.deepEqual(keyspace.nextExpiries(later), [later]);
});

function* recordsOf(backend: MemoryBackend): Generator<string, void> {
  const keys: string[] = [];
  backend.scan("kvorum", { start: new Uint8Array(0), end: null }, (key) => {
    keys.push(Buffer.from(key).toString("latin1"));
    return true;
  });
  yield* keys;
}

const countRecords = (backend: MemoryBackend): number =>
  [...recordsOf(backend)].filter((name) => name.startsWith("v2/node")).length;

/** Copies `backend`, because opening a keyspace deletes the leftover records of removed trees. */
function copyOf(backend: MemoryBackend): MemoryBackend {
  const copy = new MemoryBackend();
  backend.scan("kvorum", { start: new Uint8Array(0), end: null }, (key, value) => {
    copy.put("kvorum", key.slice(), value.slice());
    return true;
  });
  return copy;
}

test("watchers receive the events that their member missed before a snapshot", () => {
  const leader = open();
  const follower = open().keyspace;
  for (const keyspace of [leader.keyspace, follower]) set(keyspace, "/a", "1");
  const seen: Record<string, string[]> = { stream: [], above: [], next: [], second: [], other: [] };
  const watch = (name: string, path: string, isStream: boolean, sinceIndex = 0): void => {
    const deliver = ({ node }: KeyspaceEvent) => void seen[name]!.push(node.value ?? "");
    follower.watch({ path, isRecursive: true, isStream, deliver, end: () => {} }, sinceIndex);
  };
  watch("stream", "/1/a", true);
  watch("above", "/1", true);
  watch("next", "/1/a", false);
  watch("second", "/1/a", false, 3);
  watch("other", "/1/b", true);
  for (const value of ["2", "3"]) set(leader.keyspace, "/a", value);
  follower.reload(new KeyspaceRecords(leader.backend, { isNew: true }));
  set(follower, "/a", "4");
  assert.deepEqual(seen, {
    stream: ["2", "3", "4"],
    above: ["2", "3", "4"],
    next: ["2"],
    second: ["3"],
    other: [],
  });
  assert.equal(follower.watchersCount, 3);
});

test("reload() cancels watches only if the history has a gap", () => {
  for (const [changes, left] of [
    [HISTORY_EVENTS, 1],
    [HISTORY_EVENTS + 1, 0],
  ] as const) {
    const leader = open();
    const follower = open();
    for (const { keyspace } of [leader, follower]) set(keyspace, "/config", "old");
    let ends = 0;
    const watch = { path: "/1/config", isRecursive: false, isStream: true };
    follower.keyspace.watch({ ...watch, deliver: () => {}, end: () => ends++ }, 0);
    for (let i = 0; i < changes; i++) set(leader.keyspace, "/other", String(i));
    follower.keyspace.reload(new KeyspaceRecords(leader.backend, { isNew: false }));
    assert.deepEqual([follower.keyspace.watchersCount, ends], [left, 1 - left]);
  }
});
