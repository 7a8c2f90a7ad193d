/** A key with its value and metadata. */

import { bytesToHex } from "@kvorum/base";
import type { mvccpb } from "@kvorum/proto";
import { withDecimalStrings } from "./bigint-json.ts";
import { type Codec, ValueError } from "./codecs.ts";
import { type KeySpace, keyText } from "./keys.ts";

/**
 * A key with its value and metadata, as of one revision. The value is decoded on access, so one
 * unreadable value does not fail a whole range. Entries work with object spread and `JSON.stringify()`.
 */
export class Entry<Value = string> {
  /**
   * The key, relative to the namespace.
   *
   * @throws ValueError if the key is not valid UTF-8; use `keyBytes` instead.
   */
  declare readonly key: string;
  /**
   * The value, decoded by the store's codec on each access.
   *
   * @throws ValueError if the codec cannot decode it; use `valueBytes` instead.
   */
  declare readonly value: Value;
  /** The key as bytes, relative to the namespace. */
  readonly keyBytes: Uint8Array;
  /** The value as stored. */
  readonly valueBytes: Uint8Array;
  /** The revision of the last write (etcd's `mod_revision`). Pass it to `replace()` for a compare-and-set. */
  readonly revision: number;
  /** The revision at which the key was created. It changes if the key is deleted and created again. */
  readonly createRevision: number;
  /** The number of writes since the key was created, starting at 1. */
  readonly version: number;
  /** The ID of the lease that the key is attached to, or null. */
  readonly lease: bigint | null;
  readonly #codec: Codec<Value>;

  /** All entries share one getter, which keeps their shape monomorphic. */
  static readonly #getValue = function (this: Entry<unknown>): unknown {
    return this.#decode();
  };

  /** @internal */
  constructor(kv: mvccpb.KeyValue, keys: KeySpace, codec: Codec<Value>, isKeyOnly = false) {
    this.keyBytes = keys.strip(kv.key);
    this.valueBytes = kv.value;
    this.revision = kv.modRevision;
    this.createRevision = kv.createRevision;
    this.version = kv.version;
    this.lease = kv.lease === 0n ? null : kv.lease;
    this.#codec = codec;
    defineKey(this, this.keyBytes);
    // Define it as an own property, because object spread skips getters on the prototype.
    Object.defineProperty(this, "value", { get: Entry.#getValue, enumerable: !isKeyOnly });
  }

  /**
   * Returns the entry as plain data, for `JSON.stringify()`. A bigint in the value is a decimal string.
   * The lease ID is a hexadecimal string, and so is a key or value that cannot be decoded.
   */
  toJSON(): object {
    return this.#dataWith(withDecimalStrings(printableValue(this)));
  }

  #dataWith(value: unknown): object {
    const { revision, createRevision, version } = this;
    const lease = this.lease === null ? {} : { lease: this.lease.toString(16) };
    return { key: printableKey(this.keyBytes), value, revision, createRevision, version, ...lease };
  }

  #decode(): Value {
    try {
      return this.#codec.decode(this.valueBytes);
    } catch (error) {
      throw error instanceof ValueError ? unreadableValue(this.keyBytes, error) : error;
    }
  }

  [Symbol.for("nodejs.util.inspect.custom")](): object {
    return this.#dataWith(printableValue(this));
  }
}

/** @internal */
export function printableValue(entry: Entry<unknown>): unknown {
  try {
    return entry.value;
  } catch {
    // An application's codec may throw anything.
    return `0x${bytesToHex(entry.valueBytes)}`;
  }
}

/**
 * Replaces the bytes of `entry` with copies, and returns it. Call it before keeping an entry for long,
 * because its bytes are views that retain a whole response or a connection's read buffer.
 *
 * @internal
 */
export function ownBytes<Value>(entry: Entry<Value>): Entry<Value> {
  const fields: { keyBytes: Uint8Array; valueBytes: Uint8Array } = entry;
  fields.keyBytes = new Uint8Array(entry.keyBytes);
  fields.valueBytes = new Uint8Array(entry.valueBytes);
  return entry;
}

/**
 * Returns a ValueError that names the key whose value failed to decode with `error`.
 *
 * @internal
 */
export function unreadableValue(keyBytes: Uint8Array, error: unknown): ValueError {
  if (error instanceof ValueError && error.key !== undefined) return error;
  const key = printableKey(keyBytes);
  // If the codec threw a ValueError, reuse that object, because it may be a subclass with more
  // fields.
  const named =
    error instanceof ValueError ? error : new ValueError(String(error), { cause: error });
  const { message } = named;
  named.key = key;
  named.message = `key ${JSON.stringify(key)}: ${message}`;
  named.stack = named.stack?.replace(message, () => named.message) ?? named.message;
  return named;
}

/**
 * Defines the `key` property on `target`. If the key is not valid UTF-8, reading the property
 * throws and object spread skips it.
 */
function defineKey(target: object, bytes: Uint8Array): void {
  const key = keyText(bytes);
  if (key !== null) {
    (target as { key: string }).key = key;
    return;
  }
  Object.defineProperty(target, "key", {
    get: () => {
      throw new ValueError(`the key ${printableKey(bytes)} is not UTF-8: see keyBytes`);
    },
  });
}

/**
 * Gives `target` the `key` property of `entry`, without decoding a valid key again.
 *
 * @internal
 */
export function copyKey(target: object, entry: Entry<unknown>): void {
  if (hasTextKey(entry)) (target as { key: string }).key = entry.key;
  else defineKey(target, entry.keyBytes);
}

/**
 * Returns whether reading `entry.key` succeeds.
 *
 * @internal
 */
export function hasTextKey(entry: Entry<unknown>): boolean {
  return Object.prototype.propertyIsEnumerable.call(entry, "key");
}

/** @internal */
export function printableKey(bytes: Uint8Array): string {
  return keyText(bytes) ?? `0x${bytesToHex(bytes)}`;
}
