/** Finds the PEM and DER lists of a CRL file, in the order in which they appear. */

import { DerError, DerValue } from "@kvorum/net";

/** The accepted PEM labels. OpenSSL writes the first, and some other tools write the second. */
const PEM_LABELS = ["X509 CRL", "CRL"];
const BEGIN = "-----BEGIN ";
/**
 * A DER list starts with the tag of a sequence, which is also the character "0". Unlike in a comment,
 * a long-form length follows, or else another sequence with a version or an algorithm.
 */
const DER_START = "0(?:[\\x80-\\x84]|[^]0[^](?:\\x02|0[^]\\x06))";
/** What remains of a list that has lost its start: binary data, or an END marker. */
const REMAINS = "[\\x01-\\x08]|-----END (?:X509 )?CRL-----";

export interface CrlBlock {
  /** The offset in the file, for messages. */
  readonly start: number;
  readonly format: "der" | "base64";
  readonly content: Buffer;
  /** The label of a PEM block that has no END marker, or null. */
  readonly unterminatedLabel: string | null;
}

/** Data that is neither a list nor a comment is returned as DER, so that the parser reports it. */
export function* crlBlocks(file: Buffer): Generator<CrlBlock> {
  for (let offset = 0; ;) {
    const begin = nextBeginMarker(file, offset);
    yield* derBlocks(file.subarray(0, begin?.start), offset);
    if (begin === null) return;
    const { start, label } = begin;
    const textStart = start + `${BEGIN}${label}-----`.length;
    const next = file.indexOf(BEGIN, textStart);
    const text = file.subarray(textStart, next < 0 ? file.length : next);
    const endMarker = `-----END ${label}-----`;
    const end = text.indexOf(endMarker);
    const length = end < 0 ? wholeLinesLength(text) : end;
    const unterminatedLabel = end < 0 ? label : null;
    yield { start, format: "base64", content: text.subarray(0, length), unterminatedLabel };
    offset = textStart + length + (end < 0 ? 0 : endMarker.length);
  }
}

function nextBeginMarker(file: Buffer, offset: number): { start: number; label: string } | null {
  for (
    let start = file.indexOf(BEGIN, offset);
    start >= 0;
    start = file.indexOf(BEGIN, start + 1)
  ) {
    const text = file.toString("latin1", start, start + 32);
    const label = PEM_LABELS.find((one) => text.startsWith(`${BEGIN}${one}-----`));
    if (label !== undefined) return { start, label };
  }
  return null;
}

/**
 * Returns the length of the leading lines of base64 that are as wide as the first. A shorter line
 * is excluded, because it cannot be distinguished from a comment.
 */
function wholeLinesLength(bytes: Buffer): number {
  const text = bytes.toString("latin1");
  const line = /\s*([A-Za-z0-9+/]+=*)[ \t]*(?=[\r\n]|$)/y;
  let length = 0;
  let match = line.exec(text);
  for (const width = match?.[1]?.length; match !== null && match[1]!.length === width;) {
    length = line.lastIndex;
    match = line.exec(text);
  }
  return length;
}

function* derBlocks(file: Buffer, offset: number): Generator<CrlBlock> {
  const text = file.toString("latin1", offset);
  const pattern = new RegExp(`(${DER_START})|${REMAINS}`, "g");
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
    const start = offset + match.index;
    let end = file.length;
    try {
      if (match[1] !== undefined) end = start + new DerValue(file, start).raw.length;
    } catch (error) {
      // The list is truncated, which the parser reports.
      if (!(error instanceof DerError)) throw error;
    }
    yield derBlock(file, start, end);
    pattern.lastIndex = end - offset;
  }
}

function derBlock(file: Buffer, start: number, end: number): CrlBlock {
  return { start, format: "der", content: file.subarray(start, end), unterminatedLabel: null };
}
