/**
 * The file that holds the v2 store in a full snapshot. It contains the backend's `v2/` records,
 * each as a key and a value with 32-bit big-endian length prefixes. Unlike etcd's JSON, this format
 * preserves values that are not UTF-8.
 */

import { type Backend, type KeyspaceImage, writeKeyspaceImage } from "@kvorum/store";

export function encodeV2File(image: KeyspaceImage): Buffer {
  const chunks: Uint8Array[] = [];
  const add = (bytes: Uint8Array): void => {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(bytes.length);
    chunks.push(length, Buffer.from(bytes));
  };
  const put: Backend["put"] = (_bucket, key, value) => {
    add(key);
    add(value);
  };
  writeKeyspaceImage({ put, get: () => undefined, scan() {}, delete() {} }, image);
  return Buffer.concat(chunks);
}

/** Writes the records to a backend that has no v2 store yet. */
export function loadV2File(file: Buffer, backend: Pick<Backend, "put">): void {
  let offset = 0;
  const next = (): Uint8Array => {
    const start = offset + 4;
    offset = start + file.readUInt32BE(offset);
    return new Uint8Array(file.subarray(start, offset));
  };
  while (offset < file.length) backend.put("kvorum", next(), next());
}
