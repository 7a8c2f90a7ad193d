import type { CorruptionError } from "@kvorum/base";
import type { ReadableFile } from "@kvorum/storage";
import type { StoreFacts, StoreRecords } from "./store-facts.ts";

export interface ExaminedStore extends StoreFacts {
  /** The file as of its newest intact commit, or null if there is none. For bbolt, read `records`. */
  readonly intact: ReadableFile | null;
  readonly records: StoreRecords;
  /** What is readable of the last commit, even if `intact` is the previous one. */
  readonly newest: StoreFacts & { readonly records: StoreRecords };
  readonly sizeBytes: number;
  readonly corruption: CorruptionError | null;
}

/** Runs a long step, which yields its completed fraction. */
export type RunWork = <Result>(action: string, work: Generator<number, Result>) => Promise<Result>;
