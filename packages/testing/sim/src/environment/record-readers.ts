/**
 * Simulates the reader threads. Each batch is read from the committed records after a delay, so
 * that writes, compactions and faults can occur while the read is in flight.
 */

import { EMPTY_BYTES, type TimerHandle, type Timers } from "@kvorum/base";
import type { FetchRequest, FetchResult, RecordReaders } from "@kvorum/member";
import type { Backend } from "@kvorum/storage";
import { copyRecords, measureRecords, type RecordBatch, type RecordCopies } from "@kvorum/store";

const FETCH_MS = 2;
const MEASURED_BYTES = 200;

export class SimulatedReaders implements RecordReaders {
  readonly budgetBytes: number;
  readonly #timers: Pick<Timers, "after">;
  readonly #pending = new Set<TimerHandle>();

  constructor(timers: Pick<Timers, "after">, budgetBytes = 512 << 20) {
    this.#timers = timers;
    this.budgetBytes = budgetBytes;
  }

  tryFetch(backend: Backend, request: FetchRequest, done: (result: FetchResult) => void): boolean {
    const batch = request.makeBatch();
    const timer = this.#timers.after(FETCH_MS, () => {
      this.#pending.delete(timer);
      done(fetchBatch(backend, request, batch));
    });
    this.#pending.add(timer);
    return true;
  }

  countLocalRead(): void {}

  close(): Promise<void> {
    for (const timer of this.#pending) timer.cancel();
    return Promise.resolve();
  }
}

function fetchBatch(backend: Backend, request: FetchRequest, batch: RecordBatch): FetchResult {
  const nothing = { rows: 0, length: 0, chunks: [] };
  try {
    const view = backend.openRevisions();
    let found: Uint8Array | undefined;
    const copies: RecordCopies = {
      find: (main, sub) => {
        found = view.getRevision(main, sub);
        return found?.length ?? -1;
      },
      copyFound: (target, at) => target.set(found ?? EMPTY_BYTES, at),
      areRight: () => true,
    };
    try {
      if (request.maxChunks === 0) {
        return { ...nothing, ...measureRecords(copies, batch, MEASURED_BYTES) };
      }
      const chunk = copyRecords(copies, batch, 0, new Uint8Array(request.chunkBytes));
      if (chunk === null) return nothing;
      return { rows: chunk.rows, length: chunk.bytes.length, chunks: [chunk] };
    } finally {
      view.close();
    }
  } catch (error) {
    return { ...nothing, error: String(error) };
  }
}
