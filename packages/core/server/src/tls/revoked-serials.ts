/**
 * Reads the serial numbers from a certificate revocation list (RFC 5280, 5.1). A list can have
 * hundreds of thousands of entries, so the generators yield often and build no object tree.
 */

import { DerError, DerValue, Tag } from "@kvorum/net";

/** The number of entries to parse between yield points, which takes about a millisecond. */
const ENTRIES_PER_STEP = 500;
const BASE64_CHARACTERS_PER_STEP = 256 * 1024;
/**
 * The maximum size of each set. It is small because a Set rehashes all its entries without yielding
 * when it grows.
 */
const SERIALS_PER_SET = 8192;

/** The accepted PEM labels. OpenSSL writes the first, and some other tools write the second. */
const PEM_LABELS = ["X509 CRL", "CRL"];

/**
 * Serial numbers, stored as absolute values because etcd ignores the sign when it compares them.
 */
export type SerialNumbers = readonly ReadonlySet<bigint>[];

/** Parses a DER or PEM list. @throws DerError */
export function* revokedSerials(file: Buffer): Generator<void, SerialNumbers> {
  for (const label of PEM_LABELS) {
    const begin = `-----BEGIN ${label}-----`;
    const at = file.indexOf(begin, 0, "latin1");
    if (at < 0) continue;
    const end = file.indexOf(`-----END ${label}-----`, at, "latin1");
    if (end < 0) throw new DerError(`missing END marker for ${label}`);
    return yield* serialsOf(yield* fromBase64(file.subarray(at + begin.length, end)));
  }
  return yield* serialsOf(file);
}

function* fromBase64(text: Buffer): Generator<void, Buffer> {
  const der = Buffer.allocUnsafe(Math.ceil((text.length * 3) / 4));
  let length = 0;
  let rest = "";
  for (let offset = 0; offset < text.length; offset += BASE64_CHARACTERS_PER_STEP) {
    const chunk = text.toString("latin1", offset, offset + BASE64_CHARACTERS_PER_STEP);
    const characters = rest + chunk.replace(/\s+/g, "");
    // Four characters encode three bytes.
    const whole = characters.length - (characters.length % 4);
    length += der.write(characters.slice(0, whole), length, "base64");
    rest = characters.slice(whole);
    yield;
  }
  length += der.write(rest, length, "base64");
  return der.subarray(0, length);
}

function* serialsOf(der: Buffer): Generator<void, SerialNumbers> {
  if (der[0] !== Tag.Sequence) throw new DerError("not a CRL in DER or PEM format");
  const fields = new DerValue(der).read(Tag.Sequence, "content");
  const time = (): DerValue | null =>
    fields.optional(Tag.UtcTime) ?? fields.optional(Tag.GeneralizedTime);
  // The entries follow the version, the algorithm, the issuer and one or two times.
  fields.optional(Tag.Integer);
  fields.read(Tag.Sequence, "algorithm");
  fields.read(Tag.Sequence, "issuer");
  if (time() === null) throw new DerError("missing thisUpdate time");
  time();
  const entries = fields.optional(Tag.Sequence);
  const serials: Set<bigint>[] = [];
  for (let count = 0; entries?.hasNext; ) {
    const entry = entries.read(Tag.Sequence, "entry");
    const serial = entry.read(Tag.Integer, "serial number").toBigInt();
    if (count % SERIALS_PER_SET === 0) serials.push(new Set());
    serials.at(-1)!.add(serial < 0n ? -serial : serial);
    if (++count % ENTRIES_PER_STEP === 0) yield;
  }
  return serials;
}
