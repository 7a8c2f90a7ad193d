/**
 * Request messages that are encoded once and patched in place for each call. Requests differ only
 * in the digits of the key and a few bytes of the value, so they need no re-encoding.
 */

import { assert, type SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import type { UnaryOperation } from "./load-plan.ts";

export interface KeyShape {
  readonly keyPrefix: string;
  readonly keyBytes: number;
  /**
   * A page request's range ends at the key with this number. By default, the range extends to the
   * end of the store.
   */
  readonly keysCount?: number;
}

/** Returns the key for `number`: the prefix followed by zero-padded decimal digits. */
export function keyOf(shape: KeyShape, number: number): Uint8Array {
  const digits = shape.keyBytes - shape.keyPrefix.length;
  const text = String(number);
  assert(digits >= text.length, `key ${number} does not fit ${shape.keyBytes} bytes`);
  return new Uint8Array(Buffer.from(shape.keyPrefix + text.padStart(digits, "0"), "latin1"));
}

function endOf(shape: KeyShape): Uint8Array {
  return shape.keysCount === undefined ? Uint8Array.of(0) : keyOf(shape, shape.keysCount);
}

/** An encoded request whose key is at a known offset. */
export class RequestBody {
  readonly bytes: Uint8Array;
  readonly #digitsEnd: number;
  readonly #digits: number;
  /** Offset of a put's value, or -1 if there is no value. */
  readonly #valueStart: number;

  private constructor(bytes: Uint8Array, shape: KeyShape, valueBytes: number) {
    this.bytes = bytes;
    const key = keyOf(shape, 0);
    const keyStart = Buffer.from(bytes).indexOf(key);
    assert(keyStart >= 0, "the key is not in its request");
    this.#digitsEnd = keyStart + shape.keyBytes;
    this.#digits = shape.keyBytes - shape.keyPrefix.length;
    this.#valueStart = valueBytes >= 4 ? bytes.length - valueBytes : -1;
  }

  static put(shape: KeyShape, valueBytes: number, random: SeededRandom): RequestBody {
    const bytes = etcdserverpb.encodePutRequest({
      key: keyOf(shape, 0),
      value: random.bytes(valueBytes),
    });
    return new RequestBody(bytes, shape, valueBytes);
  }

  static range(shape: KeyShape, options: { serializable: boolean; pageKeys: number }): RequestBody {
    const request = {
      key: keyOf(shape, 0),
      serializable: options.serializable,
      ...(options.pageKeys > 1 ? { rangeEnd: endOf(shape), limit: options.pageKeys } : {}),
    };
    return new RequestBody(etcdserverpb.encodeRangeRequest(request), shape, 0);
  }

  static of(
    operation: UnaryOperation,
    shape: KeyShape,
    options: { valueBytes: number; pageKeys: number; random: SeededRandom },
  ): RequestBody {
    if (operation === "put") return RequestBody.put(shape, options.valueBytes, options.random);
    return RequestBody.range(shape, {
      serializable: operation === "serializable-range",
      pageKeys: operation === "page" ? options.pageKeys : 1,
    });
  }

  setKey(number: number): void {
    const bytes = this.bytes;
    let at = this.#digitsEnd;
    const first = at - this.#digits;
    while (at > first) {
      const rest = (number / 10) | 0;
      bytes[--at] = 48 + number - rest * 10;
      number = rest;
      if (number === 0) break;
    }
    while (at > first) bytes[--at] = 48;
  }

  /** Writes `mark` into the value, so that consecutive requests have different values. */
  setValueMark(mark: number): void {
    const at = this.#valueStart;
    if (at < 0) return;
    this.bytes[at] = mark;
    this.bytes[at + 1] = mark >>> 8;
    this.bytes[at + 2] = mark >>> 16;
    this.bytes[at + 3] = mark >>> 24;
  }
}

/** A transaction that puts the keys `first..first+count` (end exclusive). */
export function prefillTxn(
  shape: KeyShape,
  options: { first: number; count: number; nextValue: () => Uint8Array },
): Uint8Array {
  const success = [];
  for (let i = 0; i < options.count; i++) {
    success.push({
      requestPut: {
        key: keyOf(shape, options.first + i),
        value: options.nextValue(),
      },
    });
  }
  return etcdserverpb.encodeTxnRequest({ success });
}

/** Values start at an offset below this one, far more than the window of a compressor. */
const POOL_BYTES = 4 << 20;

/**
 * Returns a source of values that are random parts of one pool. Generating every byte would take
 * more CPU time than storing it.
 */
export function randomValues(random: SeededRandom, valueBytes: number): () => Uint8Array {
  const pool = randomBytes(random, POOL_BYTES + valueBytes);
  return () => {
    const start = random.below(POOL_BYTES);
    return pool.subarray(start, start + valueBytes);
  };
}

/** Returns random bytes, using one 32-bit random number per four bytes. */
function randomBytes(random: SeededRandom, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  const whole = length - (length % 4);
  for (let i = 0; i < whole; i += 4) {
    const word = random.nextUint32();
    bytes[i] = word;
    bytes[i + 1] = word >>> 8;
    bytes[i + 2] = word >>> 16;
    bytes[i + 3] = word >>> 24;
  }
  for (let i = whole; i < length; i++) bytes[i] = random.nextUint32();
  return bytes;
}
