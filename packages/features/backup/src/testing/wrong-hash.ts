import { decodeMetadata, encodeMetadata, type Manifest } from "../format/metadata.ts";

/** Returns a manifest with a valid checksum, but with a HashKV that its snapshot does not have. */
export function withWrongHash(bytes: Buffer): Buffer {
  const manifest = decodeMetadata<Manifest>("manifest", bytes);
  return encodeMetadata({
    ...manifest,
    state: { ...manifest.state, hashKv: manifest.state.hashKv + 1 },
  });
}
