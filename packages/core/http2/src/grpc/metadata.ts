/** Call metadata: header fields of a gRPC call that are not part of the protocol itself. */

import { plainView } from "../core/byte-copy.ts";

/**
 * Lowercase names with latin1 values in wire format. Values of names ending in `-bin` are base64
 * (see `decodeBinaryMetadata`). Order and duplicates are preserved.
 */
export type Metadata = readonly (readonly [name: string, value: string])[];

/** Decodes a `-bin` value, with or without padding. Returns null if it is not valid base64. */
export function decodeBinaryMetadata(value: string): Uint8Array | null {
  const unpadded = value.replace(/={1,2}$/, "");
  if (!/^[A-Za-z0-9+/]*$/.test(unpadded) || unpadded.length % 4 === 1) return null;
  return plainView(Buffer.from(unpadded, "base64"));
}
