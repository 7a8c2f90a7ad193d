/** Replaces a stopped member's WAL with an empty one that starts at a snapshot. */

import { join } from "node:path";
import type { walpb } from "@kvorum/proto";
import type { FileSystem } from "../file-system.ts";
import { FIRST_SEGMENT_DRAFT } from "./log-directory.ts";
import { RecordWriter } from "./record.ts";
import { parseSegmentName, segmentName } from "./segment-name.ts";

/**
 * The directory holds a segment after every step, because a member without one would bootstrap or join
 * a cluster. The WAL may be unreadable after a crash, so the caller must then call this function again.
 */
export function replaceLog(options: {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly metadata: Uint8Array;
  readonly snapshot: walpb.Snapshot;
}): void {
  const { fileSystem, directory, metadata, snapshot } = options;
  const old = fileSystem
    .list(directory)
    .filter((name) => parseSegmentName(name) !== null)
    .map((name) => join(directory, name));
  const last = old.pop();
  for (const path of old) fileSystem.remove(path);
  fileSystem.syncDirectory(directory);

  const writer = new RecordWriter({ crc: 0, capacityBytes: 1024 });
  writer.checksum();
  writer.metadata(metadata);
  writer.snapshot({ index: 0, term: 0, confState: null });
  writer.snapshot(snapshot);
  writer.state({ term: snapshot.term, vote: 0n, commit: snapshot.index });
  const draft = join(directory, FIRST_SEGMENT_DRAFT);
  fileSystem.remove(draft);
  {
    using file = fileSystem.open(draft, "create");
    file.write(0, writer.bytes, writer.length);
    file.sync();
  }

  const first = join(directory, segmentName({ sequence: 0, index: 0 }).name);
  fileSystem.rename({ from: draft, to: first });
  fileSystem.syncDirectory(directory);
  if (last !== undefined && last !== first) fileSystem.remove(last);
  fileSystem.syncDirectory(directory);
}
