/** Keys and ranges, and their translation to absolute byte ranges within a namespace. */

import { concatBytes, EMPTY_BYTES, equalBytes, keyAfterPrefix, utf8ToBytes } from "@kvorum/base";
import { wrongType } from "./codecs.ts";

/** A key: a string, which is stored as UTF-8, or bytes. Keys are ordered byte by byte. */
export type Key = string | Uint8Array;

/**
 * A range of keys: `{ prefix }`, `{ from, to }`, or `{}` for all keys. Unknown properties are rejected, so
 * that a typo cannot select every key.
 */
export type KeyRange =
  | {
      /** Selects the keys that start with this prefix. */
      readonly prefix: Key;
    }
  | {
      /** The start of the range (inclusive). Default: the first key. */
      readonly from?: Key;
      /**
       * The end of the range (exclusive). By default, the range is unbounded. An empty `to` selects
       * nothing. If `from` is set and the client has no namespace, `"\0"` means unbounded, as in
       * etcd's API.
       */
      readonly to?: Key;
    };

/** A key range as it is represented in etcd's protobuf messages. */
export interface ByteRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** As the start or end of a range, a single zero byte means unbounded. */
const OPEN = new Uint8Array(1);

/** A registered symbol, so that other copies of the library recognize it. */
const ABSOLUTE_KEY = Symbol.for("kvorum.absoluteKey");

const strictUtf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** A namespace: translates between relative keys and the absolute keys that etcd stores. */
export class KeySpace {
  readonly prefix: Uint8Array;

  constructor(prefix: Uint8Array = EMPTY_BYTES) {
    this.prefix = prefix;
  }

  below(prefix: Key): KeySpace {
    return new KeySpace(concatBytes([this.prefix, keyBytes(prefix)]));
  }

  /** Returns the absolute key. Throws a TypeError if `key` is empty or not a key. */
  key(key: Key): Uint8Array {
    const bytes = wholeKeyBytes(key);
    return this.prefix.length === 0 ? bytes : concatBytes([this.prefix, bytes]);
  }

  /** Returns the absolute range. Throws a TypeError if `range` is not a valid range. */
  range(range: KeyRange): ByteRange {
    checkRange(range);
    if ("prefix" in range) return prefixRange(concatBytes([this.prefix, keyBytes(range.prefix)]));
    const whole = prefixRange(this.prefix);
    const from = range.from === undefined ? EMPTY_BYTES : keyBytes(range.from);
    const key = from.length === 0 ? whole.key : concatBytes([this.prefix, from]);
    if (range.to === undefined) return { key, rangeEnd: whole.rangeEnd };
    const rangeEnd = concatBytes([this.prefix, keyBytes(range.to)]);
    const isOpen = range.from !== undefined && this.prefix.length === 0 && rangeEnd.length === 1;
    return isOpenOrNone(rangeEnd) && !isOpen ? emptyRange(key) : { key, rangeEnd };
  }

  /** Returns the absolute form of a key or range. */
  selection(selection: Key | KeyRange): { key: Uint8Array; rangeEnd?: Uint8Array } {
    return typeof selection === "string" || selection instanceof Uint8Array
      ? { key: this.key(selection) }
      : this.range(selection);
  }

  /**
   * Like selection(), for a call that deletes or grants access. Also throws a TypeError for a bound
   * that is present but undefined, which would widen the range.
   *
   * @internal
   */
  strictSelection(call: string, selection: Key | KeyRange): ReturnType<KeySpace["selection"]> {
    const result = this.selection(selection);
    if (result.rangeEnd !== undefined) checkBounds(call, selection as KeyRange);
    return result;
  }

  /**
   * The inverse of selection(): returns the part of an absolute key or range that is within the namespace,
   * or null if there is none.
   */
  toSelection({ key, rangeEnd }: ByteRange): Key | KeyRange | null {
    if (rangeEnd.length === 0) return this.contains(key) ? textOrBytes(this.strip(key)) : null;
    const whole = prefixRange(this.prefix);
    const startsInside = Buffer.compare(key, whole.key) > 0;
    const isBeforeEnd = (bytes: Uint8Array, end: Uint8Array): boolean =>
      isOpenOrNone(end) || Buffer.compare(bytes, end) < 0;
    if (!isBeforeEnd(key, whole.rangeEnd) || !isBeforeEnd(whole.key, rangeEnd)) return null;
    if (startsInside && equalBytes(prefixRange(key).rangeEnd, rangeEnd)) {
      return { prefix: textOrBytes(this.strip(key)) };
    }
    const endsInside = !isOpenOrNone(rangeEnd) && isBeforeEnd(rangeEnd, whole.rangeEnd);
    return {
      ...(startsInside ? { from: textOrBytes(this.strip(key)) } : {}),
      ...(endsInside ? { to: textOrBytes(this.strip(rangeEnd)) } : {}),
    };
  }

  /** Returns whether an absolute key is within the namespace. */
  contains(key: Uint8Array): boolean {
    return equalBytes(key.subarray(0, this.prefix.length), this.prefix);
  }

  /**
   * Like strip(), but the result also records the absolute key. A transaction condition on the
   * result tests that absolute key, regardless of the namespace in which the condition is used.
   */
  anchor(key: Uint8Array): Uint8Array {
    return Object.defineProperty(key.subarray(this.prefix.length), ABSOLUTE_KEY, { value: key });
  }

  /** Removes the namespace prefix from an absolute key. */
  strip(key: Uint8Array): Uint8Array {
    return this.prefix.length === 0 ? key : key.subarray(this.prefix.length);
  }
}

/**
 * Returns the absolute key recorded in a result of KeySpace.anchor(), or undefined for any other
 * value.
 *
 * @internal
 */
export function absoluteKeyOf(key: unknown): Uint8Array | undefined {
  return typeof key === "object" && key !== null ? Reflect.get(key, ABSOLUTE_KEY) : undefined;
}

/**
 * Returns a key as a string if it is valid UTF-8.
 *
 * @internal
 */
export function textOrBytes(key: Uint8Array): Key {
  return keyText(key) ?? key;
}

export function keyBytes(key: Key): Uint8Array {
  if (typeof key === "string") return utf8ToBytes(key);
  if (key instanceof Uint8Array) return key;
  throw wrongType("a key (a string or a Uint8Array)", key);
}

/** Like keyBytes(), but also rejects an empty key. */
export function wholeKeyBytes(key: Key): Uint8Array {
  const bytes = keyBytes(key);
  if (bytes.length === 0) throw new TypeError("a key must not be empty");
  return bytes;
}

/**
 * Returns the range that contains only `key`.
 *
 * @internal
 */
export function singleKeyRange(key: Key): KeyRange {
  // No other key sorts between `key` and `key` followed by a zero byte.
  return { from: key, to: concatBytes([wholeKeyBytes(key), OPEN]) };
}

const rangeProperties: ReadonlySet<string> = new Set(["prefix", "from", "to"]);

function checkRange(range: KeyRange): void {
  const wanted = 'a range such as { prefix: "jobs/" } or { from: "a", to: "c" }';
  if (typeof range !== "object" || range === null) throw wrongType(wanted, range);
  const names = Object.keys(range);
  if (Array.isArray(range) || ArrayBuffer.isView(range)) throw wrongType(wanted, range);
  const unknown = names.find((name) => !rangeProperties.has(name));
  if (unknown !== undefined) {
    throw new TypeError(`expected ${wanted}, got one with ${JSON.stringify(unknown)}`);
  }
  const { from, to } = range as { readonly from?: Key; readonly to?: Key };
  if ("prefix" in range && (from !== undefined || to !== undefined)) {
    throw new TypeError("a range must have either prefix, or from and to");
  }
  // A Map or a Promise has no own properties, so it would be treated like `{}` and select every
  // key.
  const prototype: unknown = Object.getPrototypeOf(range);
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
  if (names.length === 0 && !isPlain) throw wrongType(wanted, range);
}

/** @internal */
export function checkBounds(call: string, range: KeyRange): void {
  if ("prefix" in range) return;
  for (const bound of ["from", "to"] as const) {
    if (bound in range && range[bound] === undefined) {
      throw new TypeError(`${call}: "${bound}" is undefined; omit it for an unbounded range`);
    }
  }
}

/** Returns whether etcd reads this range end as "unbounded" or as "a single key". */
function isOpenOrNone(end: Uint8Array): boolean {
  return end.length === 0 || (end.length === 1 && end[0] === 0);
}

/** Returns an empty range, whose end equals its start. */
function emptyRange(at: Uint8Array): ByteRange {
  const key = isOpenOrNone(at) ? new Uint8Array(2) : at;
  return { key, rangeEnd: key };
}

/** Decodes a key, or returns null if it is not valid UTF-8. */
export function keyText(key: Uint8Array): string | null {
  try {
    return strictUtf8.decode(key);
  } catch {
    return null;
  }
}

function prefixRange(prefix: Uint8Array): ByteRange {
  return { key: prefix.length === 0 ? OPEN : prefix, rangeEnd: keyAfterPrefix(prefix) ?? OPEN };
}
