/**
 * Makes a client's request safe to store in the log, which Go members decode too.
 *
 * Protobuf decoders disagree on input that no regular encoder produces. Go etcd re-encodes every
 * request before it proposes it, so its members never see such input, and they panic or diverge if
 * they do:
 *
 * | Input | etcd 3.4 to 3.6 | etcd 3.7 |
 * |---|---|---|
 * | A field number above 2^29 - 1 | Skips or truncates it | Panics |
 * | A known field with another wire type | Panics | Skips it |
 * | A message in a oneof that occurs twice | Uses the last one | Merges them |
 * | An empty `range_end` that is present | Selects all following keys | Selects one key |
 *
 * A request is passed on unchanged if it has only known fields, each at most once unless it is
 * repeated, and no empty strings or overlong lengths. That check is one pass over the tags. Other
 * requests are re-encoded. The decoders stay lenient, because they must apply existing logs as
 * before.
 */

import { DecodeError, type FieldDescriptor, type MessageDescriptor, Reader } from "./wire.ts";

const MAX_TAG = 0xffff_ffff;
const VARINT = 0;
const LENGTH_DELIMITED = 2;

interface FieldRule {
  /** The field's bit among the fields already seen. Shared within a oneof, and 0 if repeated. */
  readonly bit: number;
  readonly mayBeEmpty: boolean;
  readonly message: MessageDescriptor | null;
}

/** The rules for a message's fields, by tag. */
type Rules = ReadonlyMap<number, FieldRule>;

interface Scan {
  readonly rules: Rules;
  isCanonical: boolean;
}

const rulesByType = new Map<MessageDescriptor, Rules>();

/**
 * Returns an encoding of the message that every etcd release decodes as this package does. The
 * result is `bytes` itself for the output of any regular encoder.
 * @throws DecodeError if `bytes` is not a valid encoding.
 */
export function canonicalEncoding(type: MessageDescriptor, bytes: Uint8Array): Uint8Array {
  const scan = { rules: rulesOf(type), isCanonical: true };
  if (scanFields(new Reader(bytes), bytes.length, scan).isCanonical) return bytes;
  const message = type.decode(bytes);
  clampCounters(type, message);
  return type.encode(message);
}

function scanFields(reader: Reader, end: number, scan: Scan): Scan {
  let seen = 0;
  while (reader.position < end) {
    const tag = reader.uint64();
    if (tag < 8 || tag > MAX_TAG) throw new DecodeError("invalid field number");
    const rule = scan.rules.get(tag);
    if (rule === undefined) {
      scan.isCanonical = false;
      reader.skip(tag);
      continue;
    }
    if ((seen & rule.bit) !== 0) scan.isCanonical = false;
    seen |= rule.bit;
    if (rule.message !== null) {
      const nested = reader.nested(scanFields, { rules: rulesOf(rule.message), isCanonical: true });
      scan.isCanonical &&= nested.isCanonical;
    } else if ((tag & 7) === LENGTH_DELIMITED) {
      const valueEnd = reader.packedEnd();
      if (valueEnd === reader.position && !rule.mayBeEmpty) scan.isCanonical = false;
      reader.position = valueEnd;
    } else reader.skip(tag);
  }
  return reader.finished(end, scan);
}

function rulesOf(type: MessageDescriptor): Rules {
  let rules = rulesByType.get(type);
  if (rules === undefined) {
    rules = new Map(type.fields.map((field) => [tagOf(field), ruleOf(field, type.fields)]));
    rulesByType.set(type, rules);
  }
  return rules;
}

function tagOf({ number, type }: FieldDescriptor): number {
  const hasLength = type === "message" || type === "bytes" || type === "string";
  return number * 8 + (hasLength ? LENGTH_DELIMITED : VARINT);
}

function ruleOf(field: FieldDescriptor, fields: readonly FieldDescriptor[]): FieldRule {
  const position = fields.findIndex(
    (other) => other === field || (field.oneof !== null && other.oneof === field.oneof),
  );
  return {
    bit: field.repeated ? 0 : 1 << position,
    mayBeEmpty: field.repeated || field.presence,
    message: field.message?.() ?? null,
  };
}

/**
 * Limits counters to the safe integers, which the encoders require. The limit is still greater than
 * any revision, count or TTL that a member accepts, so the request keeps its meaning.
 */
function clampCounters(type: MessageDescriptor, message: object): void {
  const values = message as Record<string, unknown>;
  for (const field of type.fields) {
    const value = values[field.local];
    if (typeof value === "number") {
      const limit = Number.MAX_SAFE_INTEGER;
      values[field.local] = Math.max(-limit, Math.min(value, limit));
    } else if (field.message !== null && value !== null) {
      const items = (field.repeated ? value : [value]) as readonly object[];
      for (const item of items) clampCounters(field.message(), item);
    }
  }
}
