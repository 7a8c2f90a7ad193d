/** Reads files within the limits of an import. */

import { closeSync, fstatSync, openSync, readdirSync, readlinkSync, readSync } from "node:fs";
import { bytesToText, textToBytes } from "@kvorum/base";
import { fromBytes } from "@kvorum/key-formats/bytes";
import type { ImportedEntry } from "@kvorum/key-formats/import-file";
import {
  BULK_KEYS,
  IMPORT_BYTES,
  TOO_LARGE,
  TOO_MANY_BYTES,
  TOO_MANY_KEYS,
  VALUE_BYTES,
} from "@kvorum/key-formats/limits";

const buffer = Buffer.alloc(64 << 10);

/** File names need not be UTF-8. */
const rawPath = (path: string): Buffer => Buffer.from(textToBytes(path));

export function checkSize(bytes: number): void {
  if (bytes > IMPORT_BYTES) throw new Error(TOO_MANY_BYTES);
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

const readLink = (path: string): string => bytesToText(readlinkSync(rawPath(path), "buffer"));

function list(directory: string) {
  return readdirSync(rawPath(directory), { withFileTypes: true, encoding: "buffer" }).map(
    (type) => {
      const name = bytesToText(type.name);
      return { name, location: `${directory}/${name}`, type };
    },
  );
}

/**
 * Lists a directory. In a mounted ConfigMap or Secret, the contents of the directory that `..data`
 * links to replace the links to them. Adds that link and its target to `mounts`.
 */
function listMounted(directory: string, mounts: Map<string, string>) {
  let items = list(directory);
  const link = items.find(({ name, type }) => name === "..data" && type.isSymbolicLink());
  const target = link && readLink(link.location);
  if (link && target?.startsWith("..")) {
    mounts.set(link.location, target);
    // An update may have created the target after the first listing.
    items = list(directory);
  }
  const data = items.find(({ name, type }) => name === target && type.isDirectory());
  if (!data?.name.startsWith("..")) return items;
  const merged = new Map(list(data.location).map((item) => [item.name, item]));
  for (const item of items) {
    // A dot file is skipped in either case, and counts as a skipped link.
    const isReplaced = item.type.isSymbolicLink() && merged.has(item.name) && item.name[0] !== ".";
    if (!isReplaced && !item.name.startsWith("..")) merged.set(item.name, item);
  }
  return [...merged.values()];
}

/** Returns an entry for each file, and the relative paths that were skipped. */
export function readDirectory(root: string, prefix: string) {
  const mounts = new Map<string, string>();
  try {
    return readTree(root, prefix, mounts);
  } finally {
    // After an update, the kubelet deletes the old files, so a read fails or a listing is incomplete.
    checkUnchanged(mounts);
  }
}

function checkUnchanged(mounts: Map<string, string>): void {
  if ([...mounts].some(([location, target]) => readLink(location) !== target))
    throw new Error("The volume was updated during the import. Run the command again.");
}

function readTree(root: string, prefix: string, mounts: Map<string, string>) {
  const files: { path: string; location: string }[] = [];
  const skipped: string[] = [];
  let link: string | undefined;
  const folders = [{ path: "", location: root }];
  for (const folder of folders) {
    for (const { name, location, type } of listMounted(folder.location, mounts)) {
      const path = folder.path + name;
      if (type.isSymbolicLink()) link = path;
      if (name.startsWith(".") || !(type.isFile() || type.isDirectory())) skipped.push(path);
      else if (type.isDirectory()) folders.push({ path: `${path}/`, location });
      else if (files.push({ path, location }) > BULK_KEYS) throw new Error(TOO_MANY_KEYS);
    }
  }
  if (files.length === 0 && link !== undefined)
    throw new Error(
      `The directory has no file to import, because symbolic links such as ${link} are skipped. Copy the files, or import each with --as-key NAME.`,
    );
  let bytes = 0;
  const entries = files.map(({ path, location }): ImportedEntry => {
    const value = readFile(location);
    if (value.length > VALUE_BYTES) throw new Error(`${path} ${TOO_LARGE}.`);
    bytes += value.length;
    checkSize(bytes);
    return { key: prefix + path, value: fromBytes(value), hadLease: false };
  });
  return { entries, skipped: skipped.sort() };
}
