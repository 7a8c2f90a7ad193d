/** Flattens each file of a directory below its path, so that `shop/prod.yaml` yields `shop/prod/db/port`. */

import { messageOf } from "@kvorum/base";
import { toBytes } from "@kvorum/key-formats/bytes";
import { entriesOf, type ImportedEntry, parseImport } from "@kvorum/key-formats/import-file";
import { BULK_KEYS, TOO_MANY_KEYS } from "@kvorum/key-formats/limits";
import { checkSize } from "./files.ts";

const EXTENSION = /\.(?:json|ya?ml)$/i;

interface Tree {
  readonly entries: ImportedEntry[];
  /** Relative paths. */
  readonly skipped: readonly string[];
}

/** @param tree - has one entry for each file, whose key is `prefix` and the file's path. */
export function flattenTree(tree: Tree, prefix: string, warnings: string[]) {
  const sources = new Map<string, string>();
  const [entries, nulls]: [ImportedEntry[], string[]] = [[], []];
  let length = 0;
  for (const { key, value } of tree.entries.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
    const path = key.slice(prefix.length);
    if (!EXTENSION.test(path))
      throw new Error(`${path} is not a YAML or JSON file. Move it, or start its name with a dot.`);
    const folder = `${key.replace(EXTENSION, "")}/`;
    const file = inFile(path, () => parseImport(toBytes(value), path, { flattens: true }));
    for (const entry of inFile(path, () => entriesOf(file, { prefix: folder })!)) {
      const other = sources.get(entry.key);
      if (other !== undefined)
        throw new Error(`Both ${other} and ${path} have the key "${entry.key}".`);
      sources.set(entry.key, path);
      if (entries.push(entry) > BULK_KEYS) throw new Error(TOO_MANY_KEYS);
      // Aliases can multiply the size of each file.
      checkSize((length += entry.key.length + entry.value.length));
    }
    for (const name of file.nulls ?? []) nulls.push(folder + name);
    for (const warning of file.warnings ?? []) warnings.push(`${path}: ${warning}`);
  }
  // A prune must keep the keys that a skipped file would have had.
  const kept = tree.skipped.map((path) => path.replace(EXTENSION, ""));
  return { entries, nulls: nulls.filter((key) => !sources.has(key)), kept };
}

function inFile<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    throw new Error(`${path}: ${messageOf(cause)}`, { cause });
  }
}
