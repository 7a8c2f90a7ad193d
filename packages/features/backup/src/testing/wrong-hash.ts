import { decodeMetadata, encodeMetadata, type Manifest } from "@kvorum/archive";

/** Returns a manifest with a valid checksum, but with a HashKV that its snapshot does not have. */
export function withWrongHash(name: string, bytes: Buffer, fields: Partial<Manifest> = {}): Buffer {
  const manifest = decodeMetadata<Manifest>(name, bytes);
  return encodeMetadata({
    ...manifest,
    ...fields,
    state: { ...manifest.state, hashKv: manifest.state.hashKv + 1 },
  });
}
