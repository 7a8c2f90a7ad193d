import assert from "node:assert/strict";
import { test } from "node:test";
import { summarizeBackups, withProgress } from "./state.ts";
import type { Chain, Member } from "./types.ts";

const point = (index: number) => ({ index, revision: index, time: `time ${index}` });
const writer = {
  role: "writer",
  healthy: true,
  lagSeconds: 0,
  chain: "c",
  archived: point(9),
  errors: {},
};
const members = (...changes: (object | null)[]) =>
  changes.map((change, i) => ({
    name: `m${i + 1}`,
    backup: change && { ...writer, ...change },
  })) as Member[];

test("the summary names the worst state of any member", () => {
  for (const [changes, expected] of [
    [[null, { lagSeconds: 30 }, {}], "OK: Up to revision 9"],
    [[{ lagSeconds: 2.5 }], "OK: 3 s behind"],
    [[{}, { delay: "", activity: null }], "Delayed: On m2"],
    [[{ delay: "", activity: "full" }], "OK: Up to revision 9"],
    [[{ archived: null }], "Starting: Nothing is archived yet"],
    [[null, { role: "standby" }], "No writer: Nothing is being archived"],
    [[{}, { healthy: false }, { errors: { full: "" } }], "Failing: On m2, m3"],
    [[{ healthy: false }, { errors: { damage: "" } }], "Damaged: On m2"],
  ] as const) {
    const { title, hint } = summarizeBackups(members(...changes));
    assert.equal(`${title}: ${hint}`, expected);
  }
});

test("only the last range of an intact chain is extended to its writer's progress", () => {
  const ranges = [
    { from: point(1), to: point(2) },
    { from: point(4), to: point(5) },
  ];
  const ends = (status: object, problems: string[] = []) =>
    withProgress({ name: "c", ranges, problems } as unknown as Chain, members(status)).ranges.map(
      ({ to }) => to.index,
    );
  assert.deepEqual(ends({}), [2, 9]);
  assert.deepEqual(ends({ healthy: false }), [2, 9], "a writer without a quorum");
  for (const status of [{ chain: "other" }, { archived: point(3) }, { errors: { damage: "" } }])
    assert.deepEqual(ends(status), [2, 5]);
  assert.deepEqual(ends({}, ["a segment is missing"]), [2, 5]);
});
