/** Reads files within the limits of an import. */

import { closeSync, fstatSync, openSync, readdirSync, readSync } from "node:fs";
import { bytesToText, formatSize, textToBytes } from "@kvorum/base";
import { fromBytes } from "@kvorum/key-formats/bytes";
import type { ImportedEntry } from "@kvorum/key-formats/import-file";
import {
  BULK_KEYS,
  IMPORT_BYTES,
  TOO_LARGE,
  TOO_MANY_KEYS,
  VALUE_BYTES,
} from "@kvorum/key-formats/limits";

const buffer = Buffer.alloc(64 << 10);

/** File names need not be UTF-8. */
const rawPath = (path: string): Buffer => Buffer.from(textToBytes(path));

export function checkSize(bytes: number): void {
  if (bytes > IMPORT_BYTES)
    throw new Error(`An import is limited to ${formatSize(IMPORT_BYTES)}. Split it by prefix.`);
}

/** Also reads a pipe, whose size is unknown. */
export function readFile(path: string): Uint8Array {
  const descriptor = openSync(rawPath(path), "r");
  try {
    checkSize(fstatSync(descriptor).size);
    const chunks: Buffer[] = [];
    for (let bytes = 0; ; checkSize(bytes)) {
      const length = readSync(descriptor, buffer);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(buffer.subarray(0, length)));
      bytes += length;
    }
  } finally {
    closeSync(descriptor);
  }
}

/** Returns an entry for each file, and the relative paths that were skipped. */
export function readDirectory(root: string, prefix: string) {
  const files: string[] = [];
  const skipped: string[] = [];
  const folders = [""];
  for (const folder of folders) {
    for (const item of readdirSync(rawPath(`${root}/${folder}`), {
      withFileTypes: true,
      encoding: "buffer",
    })) {
      const name = bytesToText(item.name);
      if (name.startsWith(".") || !(item.isFile() || item.isDirectory()))
        skipped.push(folder + name);
      else if (item.isDirectory()) folders.push(`${folder}${name}/`);
      else if (files.push(folder + name) > BULK_KEYS) throw new Error(TOO_MANY_KEYS);
    }
  }
  let bytes = 0;
  const entries = files.map((path): ImportedEntry => {
    const value = readFile(`${root}/${path}`);
    if (value.length > VALUE_BYTES) throw new Error(`${path} ${TOO_LARGE}.`);
    bytes += value.length;
    checkSize(bytes);
    return { key: prefix + path, value: fromBytes(value), hadLease: false };
  });
  return { entries, skipped: skipped.sort() };
}
