/** The protobuf wire format, and the envelope in which an API server stores a built-in type. */

const EMPTY = new Uint8Array(0);
const MAGIC = "k8s\0";
const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

export const textOf = (bytes: Uint8Array): string => utf8.decode(bytes);

/** A varint or a length-delimited field. Kubernetes objects use no other wire type. */
export type WireValue = bigint | Uint8Array;

/** A protobuf message. A missing field reads as its zero value. */
export class Message {
  readonly #fields = new Map<number, WireValue[]>();

  /** @throws Error if the bytes are not a protobuf message with supported wire types. */
  constructor(bytes: Uint8Array) {
    let at = 0;
    const varint = (): bigint => {
      let result = 0n;
      for (let shift = 0n; at < bytes.length && shift < 70n; shift += 7n) {
        const byte = bytes[at++]!;
        result |= BigInt(byte & 0x7f) << shift;
        if (byte < 0x80) return result;
      }
      throw new Error("a protobuf number is truncated or too long");
    };
    while (at < bytes.length) {
      const [tag, number] = [Number(varint()), varint()];
      const values = this.#fields.get(tag >>> 3) ?? [];
      this.#fields.set(tag >>> 3, values);
      if (tag % 8 === 0) values.push(BigInt.asIntN(64, number));
      else if (tag % 8 === 2 && number <= bytes.length - at)
        values.push(bytes.subarray(at, (at += Number(number))));
      else throw new Error("a protobuf field is truncated or has an unexpected type");
    }
  }

  get fieldNumbers(): number[] {
    return [...this.#fields.keys()];
  }

  all(field: number): readonly WireValue[] {
    return this.#fields.get(field) ?? [];
  }

  integer(field: number): bigint {
    return asInteger(this.all(field).at(-1));
  }

  bytes(field: number): Uint8Array {
    return asBytes(this.all(field).at(-1));
  }

  text(field: number): string {
    return textOf(this.bytes(field));
  }

  message(field: number): Message {
    return new Message(this.bytes(field));
  }

  /** Returns the entries of a map. Field 1 of an entry is its key, and field 2 is its value. */
  entries(field: number): Message[] {
    return this.all(field).map((entry) => new Message(asBytes(entry)));
  }
}

export function asInteger(value: WireValue = 0n): bigint {
  if (typeof value !== "bigint") throw new Error("a protobuf field is not a number");
  return value;
}

export function asBytes(value: WireValue = EMPTY): Uint8Array {
  if (typeof value === "bigint") throw new Error("a protobuf field is an unexpected number");
  return value;
}

/**
 * Reads a `runtime.Unknown`. Returns null if the value does not start with Kubernetes' magic number.
 * @throws Error if it is malformed.
 */
export function openEnvelope(value: Uint8Array) {
  if (textOf(value.subarray(0, MAGIC.length)) !== MAGIC) return null;
  const envelope = new Message(value.subarray(MAGIC.length));
  const type = envelope.message(1);
  return { apiVersion: type.text(1), kind: type.text(2), body: envelope.message(2) };
}
