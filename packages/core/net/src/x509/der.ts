/** The subset of DER (ITU-T X.690) that certificates and CRLs use. */

export const Tag = {
  Boolean: 0x01,
  Integer: 0x02,
  BitString: 0x03,
  OctetString: 0x04,
  Null: 0x05,
  Oid: 0x06,
  Utf8String: 0x0c,
  NumericString: 0x12,
  PrintableString: 0x13,
  T61String: 0x14,
  Ia5String: 0x16,
  UtcTime: 0x17,
  GeneralizedTime: 0x18,
  BmpString: 0x1e,
  Sequence: 0x30,
  Set: 0x31,
} as const;

/** The input is not valid DER, or does not have the expected structure. */
export class DerError extends Error {
  override readonly name = "DerError";
}

/**
 * One encoded value, and a cursor over the values nested in it. All read methods throw DerError on
 * invalid input.
 */
export class DerValue {
  readonly tag: number;
  readonly #bytes: Buffer;
  readonly #headerStart: number;
  readonly #start: number;
  readonly #end: number;
  #cursor: number;

  /** Reads the header at `offset`. The value must not extend past `limit`. */
  constructor(bytes: Buffer, offset = 0, limit = bytes.length) {
    if (offset + 2 > limit) throw truncated(offset);
    let start = offset + 2;
    let length = bytes[offset + 1]!;
    if (length >= 0x80) {
      // DER forbids indefinite lengths and lengths that have a shorter encoding.
      const count = length - 0x80;
      if (count === 0 || count > 4) throw badLength(offset);
      if (start + count > limit) throw truncated(offset);
      length = bytes.readUIntBE(start, count);
      if (length < 0x80 || bytes[start] === 0) throw badLength(offset);
      start += count;
    }
    if (start + length > limit) throw truncated(offset);
    this.tag = bytes[offset]!;
    this.#bytes = bytes;
    this.#headerStart = offset;
    this.#start = start;
    this.#end = start + length;
    this.#cursor = start;
  }

  /** The encoding including tag and length. */
  get raw(): Buffer {
    return this.#bytes.subarray(this.#headerStart, this.#end);
  }

  get content(): Buffer {
    return this.#bytes.subarray(this.#start, this.#end);
  }

  /** The content in hexadecimal. Object identifiers are compared in this format. */
  get hex(): string {
    return this.#bytes.toString("hex", this.#start, this.#end);
  }

  get hasNext(): boolean {
    return this.#cursor < this.#end;
  }

  /** The tag of the next nested value, even if that value is truncated. */
  get nextTag(): number | undefined {
    return this.hasNext ? this.#bytes[this.#cursor] : undefined;
  }

  /** Reads the next nested value, whatever its tag. */
  next(): DerValue {
    const value = new DerValue(this.#bytes, this.#cursor, this.#end);
    this.#cursor = value.#end;
    return value;
  }

  /** Reads the next nested value if it has this tag. */
  optional(tag: number): DerValue | null {
    return this.nextTag === tag ? this.next() : null;
  }

  /** Reads the next nested value, which must have this tag. */
  read(tag: number, field = "value of the expected type"): DerValue {
    const value = this.optional(tag);
    if (value === null) throw new DerError(`no ${field} at byte ${this.#cursor}`);
    return value;
  }

  /** Reads the remaining nested values, which must all have `tag` if it is given. */
  rest(tag?: number): DerValue[] {
    const values: DerValue[] = [];
    while (this.hasNext) values.push(tag === undefined ? this.next() : this.read(tag));
    return values;
  }

  /** The content as a two's complement integer. */
  toBigInt(): bigint {
    const [first, second] = this.content;
    if (first === undefined) throw new DerError(`empty integer at byte ${this.#start}`);
    if (second !== undefined && first === (second < 0x80 ? 0x00 : 0xff)) {
      throw new DerError(`padded integer at byte ${this.#start}`);
    }
    return BigInt.asIntN(8 * (this.#end - this.#start), BigInt(`0x${this.hex}`));
  }

  toBoolean(): boolean {
    const { hex } = this;
    if (hex !== "00" && hex !== "ff") throw new DerError(`bad boolean at byte ${this.#start}`);
    return hex === "ff";
  }
}

/** Encodes one value from the encodings of its parts. */
export function encodeDer(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const digits: number[] = [];
  for (let rest = content.length; rest > 0; rest >>>= 8) digits.unshift(rest & 0xff);
  const length = content.length < 0x80 ? [content.length] : [0x80 + digits.length, ...digits];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

function truncated(offset: number): DerError {
  return new DerError(`truncated at byte ${offset}`);
}

function badLength(offset: number): DerError {
  return new DerError(`bad length at byte ${offset}`);
}
