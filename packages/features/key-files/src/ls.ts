/** `kvorum ls` */

import { equalBytes, textToBytes } from "@kvorum/base";
import { badArguments, count } from "@kvorum/command-kit";
import { bytesField, keyAfter, ofPrefix, toRequest } from "@kvorum/feature-kit";
import { defineRun, printable, type Session } from "@kvorum/feature-kit/command";
import { type Client, kv } from "@kvorum/transport";
import { MAX_DEPTH } from "./constants.ts";
import { namingPrefix } from "./denied.ts";

const SLASH = 0x2f;
/** Pages grow while they consist of keys to list, and shrink after a large folder. */
const MIN_PAGE_KEYS = 8;
const MAX_PAGE_KEYS = 2048;

interface Item {
  readonly path: Uint8Array;
  readonly level: number;
  /** The number of keys in a folder and its subfolders. Absent for a key. */
  keys?: number;
}

export const run = defineRun(
  async (session) => {
    const { flags, args } = session;
    const depth =
      flags.bool("tree") && !flags.isChanged("depth") ? MAX_DEPTH : flags.counter("depth");
    if (depth < 1 || depth > MAX_DEPTH)
      throw badArguments(`--depth must be from 1 to ${MAX_DEPTH}`);
    const { client } = await session.etcd();
    const prefix = args[0] ?? "";
    const { revision, items } = await list(session, client, textToBytes(prefix), depth).catch(
      (error) => {
        throw namingPrefix(error, prefix);
      },
    );
    const entries = items.map(({ path, keys }) => ({
      ...bytesField(keys ? "prefix" : "key", path),
      keys,
    }));
    const lines = items.map(
      ({ path, level, keys }) =>
        "  ".repeat(level) + printable(path) + (keys ? `  (${count(keys, "key")})` : ""),
    );
    session.print({ revision, entries }, lines);
    if (items.length === 0) session.note("No keys.");
  },
  { promptsOnStderr: true },
);

async function list(session: Session, client: Client, prefix: Uint8Array, depth: number) {
  const items: Item[] = [];
  /** The folders that contain the latest key, outermost first. */
  const folders: Required<Item>[] = [];
  function add(key: Uint8Array): void {
    let level = 0;
    for (let at = key.indexOf(SLASH, prefix.length); at >= 0 && level < depth; level++) {
      const path = key.subarray(0, at + 1);
      if (level === folders.length || !equalBytes(folders[level]!.path, path)) {
        folders[level] = { path: Buffer.from(path), level, keys: 0 };
        items.push(folders[level]!);
      }
      folders[level]!.keys++;
      at = key.indexOf(SLASH, at + 1);
    }
    folders.length = level;
    if (level < depth) items.push({ path: Buffer.from(key), level });
  }
  let { start, end } = ofPrefix(prefix);
  for (let [revision, limit] = [0, MIN_PAGE_KEYS]; ;) {
    const { header, kvs, more } = await client.unary(kv.range, {
      ...toRequest({ start, end }),
      revision,
      limit,
      keysOnly: true,
    });
    revision ||= header!.revision;
    const listed = items.length;
    for (const { key } of kvs) add(key);
    if (!more) return { revision, items };
    session.progress.show(`listing keys: ${items.length}`);
    limit = Math.min(MIN_PAGE_KEYS * Math.max(1, items.length - listed), MAX_PAGE_KEYS);
    start = keyAfter(kvs.at(-1)!.key);
    if (folders.length < depth) continue;
    // Count the remaining keys of a folder on the last level, instead of fetching them.
    const rest = { start, end: ofPrefix(folders.at(-1)!.path).end! };
    const skipped = await client.unary(kv.range, { ...toRequest(rest), revision, countOnly: true });
    for (const folder of folders) folder.keys += skipped.count;
    start = rest.end;
  }
}
