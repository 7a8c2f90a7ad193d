/**
 * A record of bucket `key`, viewed as an event. Reused across records.
 */

import { bytesToLatin1 } from "@kvorum/base";
import type { HistoryEvent } from "../interfaces.ts";
import { RecordReader } from "./record.ts";
import { checkRevisionKey, isTombstoneKey, mainOf, subOf } from "./revision-key.ts";

export class HistoryRecord implements HistoryEvent {
  revision = 0;
  sub = 0;
  isTombstone = false;
  key = "";
  record: Uint8Array = new Uint8Array(0);
  readonly #reader: RecordReader = new RecordReader();

  /** @throws CorruptionError if the key and value are not a valid revision record. */
  read(key: Uint8Array, record: Uint8Array): void {
    checkRevisionKey(key);
    this.revision = mainOf(key);
    this.sub = subOf(key);
    this.isTombstone = isTombstoneKey(key);
    this.record = record;
    this.#reader.read(record);
    this.key = bytesToLatin1(record, this.#reader.keyStart, this.#reader.keyEnd);
  }

  get createRevision(): number {
    return this.#reader.createRevision;
  }
}
