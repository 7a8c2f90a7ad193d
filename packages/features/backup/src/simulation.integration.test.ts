import { test } from "node:test";
import { IS_DRILL } from "@kvorum/base/testing";
import { FaultWorld, runSeeds } from "@kvorum/testkit/faults";
import { simulateBackups, simulateDenials } from "./testing/simulation/scenario.ts";

test("backups stay restorable in many seeds of the simulation", () =>
  runSeeds(IS_DRILL ? 60 : 10, simulateBackups));

for (const [seed, fault] of [
  [800808, "the newest chain's manifest is unreadable, and its archive clock is behind"],
  [801083, "the manifest of an earlier chain at the target revision is unreadable"],
  [801122, "an unreadable chain is named after a later time than it contains"],
  [801164, "a lost segment's replacement lacks its marks, and overlaps the next segment"],
  [803936, "an unreadable manifest hides that a chain's clock went back"],
  [804028, "the first manifest is unreadable, and the chain ends before it starts"],
  [804086, "an unreadable segment of a later chain contains the time"],
  [804127, "the segment at a junction is both corrupt and unreadable"],
  [805129, "it needs an earlier snapshot whose manifest is unreadable"],
  [805956, "an unreadable manifest changes which segments are searched"],
  [806229, "a copy's clock went back, and another copy's last manifest is unreadable"],
  [807358, "only a chain that has ended had a correct clock"],
] as const) {
  test(`a restore selects no wrong index if ${fault}`, () => simulateBackups(new FaultWorld(seed)));
}

for (const [seed, fault] of [
  [9000051, "one copy's clock makes an old fragment look newer"],
  [9000108, "only the comparison of two chains shows a clock jump"],
  [9000167, "an unreadable manifest hides a clock jump"],
  [9000380, "a corrupt snapshot follows an unreadable one"],
  [9002168, "only the marks of a shorter chain contain the time"],
  [9004218, "a snapshot's index has no mark"],
  [9004446, "a shorter segment overlaps an unreadable one"],
  [9004783, "a segment before the time is both corrupt and unreadable"],
  [9004847, "a wrong clock makes a chain look replaced"],
  [324804566, "an unreadable manifest hides a clock jump long before the time"],
] as const) {
  test(`hosts select the same index if ${fault}`, () => simulateDenials(new FaultWorld(seed)));
}

test("retention keeps a recent chain whose last segment is corrupt", () =>
  simulateBackups(new FaultWorld(803277)));

test("retention keeps a recent chain whose successor has two wrong clocks", () =>
  simulateBackups(new FaultWorld(803777)));

test("members keep their log if a snapshot of their chain is written to a bare mount point", () =>
  simulateBackups(new FaultWorld(805448)));

test("members keep their log if an idle cluster starts a chain on a bare mount point", () =>
  simulateBackups(new FaultWorld(807755)));

test("the entries after a first snapshot that arrived late are archived or reported", () =>
  simulateBackups(new FaultWorld(810654)));

test("the archive has a member's last write if it stops while it starts a new chain", () =>
  simulateBackups(new FaultWorld(1908063257)));

for (const seed of [1064631066, 349968357, 1732967373]) {
  test(`retention keeps recent objects if the clock of a lagging writer jumps back (${seed})`, () =>
    simulateBackups(new FaultWorld(seed)));
}

test("a hole is filled although a listing omits a file of the new chain's first snapshot", () =>
  simulateBackups(new FaultWorld(1232569615)));

test("a snapshot that mixes the files of two members is not offered", () =>
  simulateBackups(new FaultWorld(1679599254)));

test("a hole is found before an idle chain that started with two wrong clocks", () =>
  simulateBackups(new FaultWorld(328113525)));
