/** Creates, fills and inspects small WALs on a simulated disk. */

import type { raftpb } from "@kvorum/proto";
import type { FileSystem } from "../file-system.ts";
import { walkRecords } from "../wal/log-reader.ts";
import type { Repair } from "../wal/repair.ts";
import { listSegments } from "../wal/segment-name.ts";
import { type OpenedWal, Wal } from "../wal/wal.ts";
import { SimulatedDisk } from "./simulated-file-system.ts";

export const directory = "/data/member/wal";
export const metadata = new Uint8Array([8, 1, 16, 2]);
export const segmentBytes = 4096;

export function freshDisk(): SimulatedDisk {
  const disk = new SimulatedDisk();
  const fileSystem = disk.fileSystem();
  fileSystem.makeDirectory("/data/member");
  for (const path of ["/", "/data"]) fileSystem.syncDirectory(path);
  return disk;
}

export function create(disk: SimulatedDisk, bytes = segmentBytes): Wal {
  return Wal.create({
    directory,
    fileSystem: disk.fileSystem(),
    metadata,
    segmentBytes: bytes,
    nowMs: () => 0,
  });
}

export function open(
  disk: SimulatedDisk,
  snapshot = { index: 0, term: 0 },
  onRepair?: (repair: Repair) => void,
): OpenedWal {
  return Wal.open({
    directory,
    fileSystem: disk.fileSystem(),
    snapshot,
    segmentBytes,
    nowMs: () => 0,
    ...(onRepair === undefined ? {} : { onRepair }),
  });
}

export function entry(index: number, term = 1, size = 20): raftpb.Entry {
  return { Type: 0, Term: term, Index: index, Data: new Uint8Array(size).fill(index) };
}

export function entries(from: number, to: number, size = 20): raftpb.Entry[] {
  return Array.from({ length: to - from + 1 }, (_, i) => entry(from + i, 1, size));
}

export function state(commit: number, term = 1, vote = 1n): raftpb.HardState {
  return { term, vote, commit };
}

export function save(
  wal: Wal,
  items: readonly raftpb.Entry[],
  hardState: raftpb.HardState | null,
): void {
  wal.append({ entries: items, hardState });
  wal.sync();
}

export function shape(items: readonly raftpb.Entry[]): string {
  return items.map((item) => `${item.Index}/${item.Term}`).join(" ");
}

export function names(disk: SimulatedDisk): readonly string[] {
  return disk.fileSystem().list(directory);
}

export function content(disk: SimulatedDisk, name: string): Uint8Array {
  const file = disk.fileSystem().open(`${directory}/${name}`, "read");
  return file.read(0, file.sizeBytes());
}

export function records(fileSystem: FileSystem): { type: number; file: string; offset: number }[] {
  const seen: { type: number; file: string; offset: number }[] = [];
  const segments = listSegments(fileSystem, directory);
  walkRecords({ fileSystem, directory, segments }, (record) => {
    seen.push({ type: record.type, file: record.file, offset: record.offset });
  });
  return seen;
}

export function asyncSync(wal: Wal): Promise<void> {
  return new Promise((resolve, reject) => {
    wal.syncAsync((error) => (error === null ? resolve() : reject(error)));
  });
}

export const firstSegment = "0000000000000000-0000000000000000.wal";

/** Creates a WAL of several segments, with snapshots that allow opening it in the middle. */
export function longLog(disk: SimulatedDisk): Wal {
  const wal = create(disk);
  for (let first = 1; first <= 91; first += 10) {
    save(wal, entries(first, first + 9, 200), state(first + 8));
    if (first % 20 === 1) {
      wal.saveSnapshot({ index: first + 5, term: 1, confState: null });
      wal.sync();
    }
  }
  return wal;
}
