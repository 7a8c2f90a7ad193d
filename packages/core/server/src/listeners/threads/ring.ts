/**
 * A queue of records in shared memory, with one writing and one reading thread. A record has a type,
 * a connection ID and bytes. The reader is woken once per batch, and only if it is idle.
 */

/** Indexes of the control words, each on its own cache line. */
const HEAD = 0;
const TAIL = 16;
const IS_AWAKE = 32;
const CONTROL_BYTES = 256;

const HEADER_BYTES = 8;
const TYPE_BITS = 4;
/** The header of the unused space at the end of the ring. Record types start at 1. */
const WRAP = 0;
/** A batch is published early at this size, so that both threads work concurrently. */
const BATCH_RECORDS = 64;

/** @param capacityBytes - a power of two, and at least four times the largest record. */
export function createRing(capacityBytes: number): SharedArrayBuffer {
  return new SharedArrayBuffer(CONTROL_BYTES + capacityBytes);
}

const recordBytes = (length: number): number => HEADER_BYTES + ((length + 7) & ~7);

export interface RingWriterOptions {
  /** Makes the reading thread call `RingReader.wake`. */
  readonly wakeReader: () => void;
  /** Calls `publish` at the end of the current batch. */
  readonly defer: (publish: () => void) => void;
}

export class RingWriter {
  readonly capacityBytes: number;
  readonly #control: Int32Array;
  readonly #words: Int32Array;
  readonly #bytes: Uint8Array;
  readonly #options: RingWriterOptions;
  /** Positions count bytes and wrap around at 32 bits. `#tail` may be out of date. */
  #head = 0;
  #tail = 0;
  #unpublishedCount = 0;
  #isDeferred = false;

  constructor(ring: SharedArrayBuffer, options: RingWriterOptions) {
    this.#control = new Int32Array(ring, 0, CONTROL_BYTES / 4);
    this.#words = new Int32Array(ring, CONTROL_BYTES);
    this.#bytes = new Uint8Array(ring, CONTROL_BYTES);
    this.capacityBytes = this.#bytes.length;
    this.#options = options;
  }

  /** Copies a record into the ring. Returns false if that would leave less than `spareBytes` free. */
  tryWrite(type: number, id: number, data: Uint8Array, spareBytes = 0): boolean {
    const { capacityBytes } = this;
    const size = recordBytes(data.length);
    let offset = this.#head & (capacityBytes - 1);
    const skippedBytes = offset + size > capacityBytes ? capacityBytes - offset : 0;
    const maxUsedBytes = capacityBytes - spareBytes - skippedBytes - size;
    if (((this.#head - this.#tail) | 0) > maxUsedBytes) {
      this.#tail = Atomics.load(this.#control, TAIL);
      if (((this.#head - this.#tail) | 0) > maxUsedBytes) return false;
    }
    if (skippedBytes > 0) {
      this.#words[offset >> 2] = WRAP;
      offset = 0;
    }
    this.#words[offset >> 2] = (data.length << TYPE_BITS) | type;
    this.#words[(offset >> 2) + 1] = id;
    if (data.length > 0) this.#bytes.set(data, offset + HEADER_BYTES);
    this.#head = (this.#head + skippedBytes + size) | 0;
    if (++this.#unpublishedCount >= BATCH_RECORDS) this.#publish();
    else if (!this.#isDeferred) {
      this.#isDeferred = true;
      this.#options.defer(this.#endBatch);
    }
    return true;
  }

  /** Like `tryWrite`, but blocks the thread while the ring is full. */
  write(type: number, id: number, data: Uint8Array): void {
    while (!this.tryWrite(type, id, data)) {
      this.#publish();
      Atomics.wait(this.#control, TAIL, this.#tail);
    }
  }

  readonly #endBatch = (): void => {
    this.#isDeferred = false;
    if (this.#unpublishedCount > 0) this.#publish();
  };

  #publish(): void {
    this.#unpublishedCount = 0;
    Atomics.store(this.#control, HEAD, this.#head);
    if (Atomics.exchange(this.#control, IS_AWAKE, 1) === 0) this.#options.wakeReader();
  }
}

/** `data` is shared memory, and is valid only during the call. */
export type RecordHandler = (type: number, id: number, data: Uint8Array) => void;

export const NO_DATA: Uint8Array = new Uint8Array(0);

export class RingReader {
  readonly #control: Int32Array;
  readonly #words: Int32Array;
  readonly #bytes: Uint8Array;
  readonly #onRecord: RecordHandler;
  #tail = 0;

  constructor(ring: SharedArrayBuffer, onRecord: RecordHandler) {
    this.#control = new Int32Array(ring, 0, CONTROL_BYTES / 4);
    this.#words = new Int32Array(ring, CONTROL_BYTES);
    this.#bytes = new Uint8Array(ring, CONTROL_BYTES);
    this.#onRecord = onRecord;
  }

  /**
   * Reads the published records. Further records are read once per event-loop iteration, so that a
   * busy writer cannot starve the reader's other work.
   */
  wake(): void {
    const capacityBytes = this.#bytes.length;
    const head = Atomics.load(this.#control, HEAD);
    while (this.#tail !== head) {
      const offset = this.#tail & (capacityBytes - 1);
      const header = this.#words[offset >> 2]!;
      const length = header >> TYPE_BITS;
      const size = header === WRAP ? capacityBytes - offset : recordBytes(length);
      this.#tail = (this.#tail + size) | 0;
      if (header === WRAP) continue;
      const start = offset + HEADER_BYTES;
      const data = length === 0 ? NO_DATA : this.#bytes.subarray(start, start + length);
      this.#onRecord(header & ((1 << TYPE_BITS) - 1), this.#words[(offset >> 2) + 1]!, data);
    }
    Atomics.store(this.#control, TAIL, head);
    Atomics.notify(this.#control, TAIL);
    setImmediate(this.#sleepIfEmpty);
  }

  readonly #sleepIfEmpty = (): void => {
    Atomics.store(this.#control, IS_AWAKE, 0);
    if (Atomics.load(this.#control, HEAD) === this.#tail) return;
    // If the writer has set the flag first, its wake-up is in flight.
    if (Atomics.exchange(this.#control, IS_AWAKE, 1) === 0) this.wake();
  };
}
