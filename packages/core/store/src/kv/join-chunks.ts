/** Bytes copied between two yields. */
const SLICE_BYTES = 1 << 20;

/**
 * A time-sliced version of `concatBytes`. If there is only one chunk, it is returned without
 * copying.
 */
export function* joinChunks(chunks: readonly Uint8Array[]): Generator<void, Uint8Array> {
  if (chunks.length === 1) return chunks[0]!;
  let length = 0;
  for (const chunk of chunks) length += chunk.length;
  const joined = new Uint8Array(length);
  let position = 0;
  let sliceStart = 0;
  for (const chunk of chunks) {
    if (position - sliceStart >= SLICE_BYTES) {
      sliceStart = position;
      yield;
    }
    joined.set(chunk, position);
    position += chunk.length;
  }
  return joined;
}
