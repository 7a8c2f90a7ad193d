import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimulatedDisk } from "../testing/simulated-file-system.ts";
import {
  create,
  directory,
  entries,
  entry,
  freshDisk,
  longLog,
  names,
  records,
  save,
  shape,
  state,
} from "../testing/wal-fixture.ts";
import { RecordType } from "../wal/record.ts";
import { LogSurvey } from "./log-survey.ts";

function survey(disk: SimulatedDisk): LogSurvey {
  const work = LogSurvey.read({ fileSystem: disk.fileSystem(), directory });
  for (;;) {
    const step = work.next();
    if (step.done) return step.value;
  }
}

function damageEntry(disk: SimulatedDisk, position: number, byte: number): void {
  const { file, offset } = records(disk.fileSystem()).filter(
    ({ type }) => type === RecordType.entry,
  )[position]!;
  disk.damage(file, { offset: offset + byte, mask: 1 });
}

const reach = (log: LogSurvey, index: number) => log.reach({ index, term: 0 }).index;

test("entries after a corrupt record are used only if its length is intact", () => {
  for (const [byte, expected] of [
    [30, 9],
    [0, 6],
  ] as const) {
    const disk = freshDisk();
    save(create(disk), entries(1, 9), state(1));
    damageEntry(disk, 2, byte);
    const log = survey(disk);
    assert.deepEqual([reach(log, 0), reach(log, 6), log.highest.index], [2, expected, 9]);
    assert.equal(log.corruptions().needed.length, 1);
  }
});

test("replaced entries are not applied, even if their replacement is unreadable", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 3), state(2));
  save(wal, [entry(3, 2), entry(4, 2)], state(4, 2));
  assert.equal(shape([...survey(disk).entries(2, 4)]), "2/1 3/2 4/2");
  damageEntry(disk, 3, 30);
  assert.equal(reach(survey(disk), 0), 2);
});

test("a missing segment before the last snapshot is harmless, but prevents a rebuild", () => {
  const disk = freshDisk();
  longLog(disk).close();
  disk.fileSystem().remove(`${directory}/${names(disk)[1]}`);
  const log = survey(disk);
  const { needed, obsolete } = log.corruptions();
  assert.deepEqual(
    [needed.length, obsolete.length, reach(log, 0), reach(log, 86)],
    [0, 1, 20, 100],
  );
});
