/** Reads on the member's own thread, in slices: deterministic, for the simulator; and for light loads. */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { Backend } from "@kvorum/storage";
import type { RecordForm } from "@kvorum/store";
import { READING_SLICE_MS, READS_BUDGET_BYTES, SPARE_PIECES } from "./limits.ts";
import { ReadingWork } from "./reading-work.ts";
import type { Reading, ReadingEvents, RecordReaders } from "./record-readers.ts";

interface OpenReading {
  /** Until the reading is told that it is open. */
  readonly opening: TimerHandle;
  readonly failed: (error: unknown) => void;
}

export class SlicedReaders implements RecordReaders {
  readonly budgetBytes = READS_BUDGET_BYTES;
  readonly #clock: Clock;
  readonly #timers: Timers;
  /** Readings that may have something to do, in the order of their turns. */
  readonly #busy = new Set<ReadingWork>();
  readonly #open = new Map<ReadingWork, OpenReading>();
  readonly #spare: ArrayBufferLike[] = [];
  #turn: TimerHandle | null = null;

  constructor(ports: { clock: Clock; timers: Timers }) {
    this.#clock = ports.clock;
    this.#timers = ports.timers;
  }

  open(backend: Backend, form: RecordForm, events: ReadingEvents): Reading {
    const { pieceBytes } = form;
    const work = new ReadingWork(backend.openRevisions(), form, {
      takeMemory: () => this.#takeMemory(pieceBytes),
      piece: events.piece,
      measured: events.measured,
    });
    const opening = this.#timers.soon(() => events.opened());
    this.#open.set(work, { opening, failed: events.failed });
    const told = (): void => {
      if (!this.#open.has(work)) return;
      this.#busy.add(work);
      this.#arm();
    };
    return {
      add: (list) => {
        work.add(list);
        told();
      },
      complete: () => {
        work.complete();
        told();
      },
      grant: (pieces, memory) => {
        this.#keepMemory(memory, pieceBytes);
        work.grant(pieces);
        told();
      },
      measure: () => {
        work.measure();
        told();
      },
      close: (memory) => {
        this.#keepMemory(memory, pieceBytes);
        this.#end(work);
      },
    };
  }

  close(): Promise<void> {
    this.#turn?.cancel();
    for (const work of [...this.#open.keys()]) this.#end(work);
    return Promise.resolve();
  }

  #takeMemory(pieceBytes: number): Uint8Array {
    const spare = this.#spare.pop();
    return spare?.byteLength === pieceBytes ? new Uint8Array(spare) : new Uint8Array(pieceBytes);
  }

  #keepMemory(pieces: readonly Uint8Array[], pieceBytes: number): void {
    for (const { buffer } of pieces) {
      // That of a large record is let go.
      if (buffer.byteLength === pieceBytes && this.#spare.length < SPARE_PIECES)
        this.#spare.push(buffer);
    }
  }

  #end(work: ReadingWork): void {
    this.#busy.delete(work);
    const reading = this.#open.get(work);
    if (reading === undefined) return;
    this.#open.delete(work);
    reading.opening.cancel();
    work.close();
  }

  #arm(): void {
    this.#turn ??= this.#timers.soon(() => {
      this.#turn = null;
      this.#runTurn();
      if (this.#busy.size > 0) this.#arm();
    });
  }

  /** One step of each reading, as far as the time goes: who is not served is the first next time. */
  #runTurn(): void {
    const untilMs = this.#clock.monotonicMs() + READING_SLICE_MS;
    for (const work of [...this.#busy]) {
      this.#busy.delete(work);
      try {
        if (work.step()) this.#busy.add(work);
      } catch (error) {
        const reading = this.#open.get(work);
        this.#end(work);
        reading?.failed(error);
      }
      if (this.#clock.monotonicMs() >= untilMs) return;
    }
  }
}
