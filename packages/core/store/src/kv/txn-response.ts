/**
 * Encodes a TxnResponse without copying the bodies of its operations. The header of an operation
 * carries only a revision; the header of a nested transaction is present and empty.
 */

import { int64Size, writeCounter } from "@kvorum/proto";

/** Tags of ResponseOp. */
export const OP_RANGE = 0x0a;
export const OP_PUT = 0x12;
export const OP_DELETE = 0x1a;
const OP_TXN = 0x22;

/** Tags of TxnResponse and ResponseHeader. */
const HEADER = 0x0a;
const RESPONSES = 0x1a;
const REVISION = 0x18;

const SUCCEEDED_FIELD = new Uint8Array([0x10, 1]);
const EMPTY_OP = new Uint8Array([RESPONSES, 0]);

/** Encoded bytes, or a placeholder for bytes that are produced later. */
export interface Sized {
  readonly length: number;
}

export interface OpResponse<Part extends Sized> {
  readonly tag: number;
  /** The revision that the operation read or created. */
  readonly revision: number;
  /** A range without any part has not run yet, and is encoded as an empty ResponseOp. */
  readonly body: readonly (Part | Uint8Array)[];
}

export interface TxnResponse<Part extends Sized> {
  readonly succeeded: boolean;
  readonly responses: (OpResponse<Part> | TxnResponse<Part>)[];
}

/** Appends the body of the response to `parts`, and returns its length in bytes. */
export function layOutTxn<Part extends Sized>(
  { succeeded, responses }: TxnResponse<Part>,
  parts: (Part | Uint8Array)[],
): number {
  if (succeeded) parts.push(SUCCEEDED_FIELD);
  let total = succeeded ? SUCCEEDED_FIELD.length : 0;
  for (const response of responses) {
    // A placeholder for the prefix, which depends on the length of the body.
    const position = parts.push(SUCCEEDED_FIELD) - 1;
    let length = 0;
    let prefix: Uint8Array;
    if ("body" in response) {
      for (const part of response.body) {
        parts.push(part);
        length += part.length;
      }
      const isDeferred = response.tag === OP_RANGE && response.body.length === 0;
      prefix = isDeferred ? EMPTY_OP : responsePrefix(response.tag, response.revision, length);
    } else {
      length = layOutTxn(response, parts);
      prefix = responsePrefix(OP_TXN, 0, length);
    }
    parts[position] = prefix;
    total += prefix.length + length;
  }
  return total;
}

/** The bytes before an operation's body: two nested field headers and its ResponseHeader. */
function responsePrefix(tag: number, revision: number, bodyBytes: number): Uint8Array {
  const headerBytes = revision === 0 ? 0 : 1 + int64Size(revision);
  const responseBytes = 2 + headerBytes + bodyBytes;
  const opBytes = 1 + int64Size(responseBytes) + responseBytes;
  const prefix = new Uint8Array(1 + int64Size(opBytes) + opBytes - bodyBytes);
  prefix[0] = RESPONSES;
  let at = writeCounter(prefix, 1, opBytes);
  prefix[at] = tag;
  at = writeCounter(prefix, at + 1, responseBytes);
  prefix[at] = HEADER;
  prefix[at + 1] = headerBytes;
  if (revision !== 0) {
    prefix[at + 2] = REVISION;
    writeCounter(prefix, at + 3, revision);
  }
  return prefix;
}
