import { concatBytes } from "@kvorum/base";
import { asBuffer } from "@kvorum/feature-kit";
import { indent } from "./pretty.ts";

const BATCH_LENGTH = 16 << 10;

/** Encodes a JSON array in batches, so that a long one stays off the heap and can be sent in parts. */
export class JsonList {
  readonly #isPretty: boolean;
  readonly #encoded = [Buffer.from("[")];
  #batch = "";
  #delimiter = "";

  constructor(isPretty: boolean) {
    this.#isPretty = isPretty;
  }

  /** Returns true if the element completes a batch. */
  add(json: string): boolean {
    this.#batch += this.#batch === "" ? json : `,${json}`;
    const isFull = this.#batch.length >= BATCH_LENGTH;
    if (isFull) this.#encode();
    return isFull;
  }

  /** Returns the output since the last call. */
  take(): Buffer {
    this.#encode();
    const parts = this.#encoded.splice(0);
    // Unlike `Buffer.concat`, this shares no pool, which a cached listing would keep alive.
    return asBuffer(concatBytes(parts));
  }

  /** Like `take`, but also closes the array. */
  finish(): Buffer {
    this.#encode();
    this.#encoded.push(Buffer.from(this.#isPretty ? "\n]\n" : "]"));
    return this.take();
  }

  #encode(): void {
    if (this.#batch === "") return;
    const elements = this.#isPretty
      ? indent(`[${this.#batch}]`).slice(1, -"\n]".length)
      : this.#batch;
    this.#encoded.push(Buffer.from(this.#delimiter + elements));
    this.#batch = "";
    this.#delimiter = ",";
  }
}
