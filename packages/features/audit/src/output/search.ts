/** Searches the log files from the newest record to the oldest. Compressed files are not searched. */

import { type FileHandle, open } from "node:fs/promises";
import { bytesToLatin1 } from "@kvorum/base";
import type { TimeInterval } from "@kvorum/feature-kit";
import type { ByteText } from "@kvorum/store";
import { SEARCH_BYTES } from "../limits.ts";

const READ_BYTES = 64 * 1024;
const NEWLINE = 0x0a;
/** A record is written when its request finishes, which can be a little after the commit. */
const LOGGING_DELAY_MS = 5000;
const TIMESTAMP = /\n\{"ts":"([^"]+)"/;

export interface Filter {
  readonly user?: string | undefined;
  readonly verb?: string | undefined;
  /** Matches a record whose keys or ranges include a key with this prefix. */
  readonly prefix?: ByteText | undefined;
  /** In hexadecimal, without leading zeros. */
  readonly lease?: string | undefined;
  readonly isFailed?: boolean | undefined;
  /** Omits successful reads, watches and searches. */
  readonly omitsReads?: boolean;
  /** Matches the successful write that made this change. */
  readonly change?: Change | undefined;
}

export interface Change extends TimeInterval {
  readonly key: ByteText;
  readonly revision: number;
}

/** A position in the log. It stays valid when the log file is rotated. */
export interface Cursor {
  readonly inode: string;
  readonly offset: number;
}

interface Fields {
  readonly [name: string]: unknown;
}

/**
 * Returns up to `limit` records, and the position at which the search continues.
 * @param paths - newest first
 */
export async function search(
  paths: readonly string[],
  options: { filter: Filter; limit: number; cursor: Cursor | null },
): Promise<{ records: Fields[]; next: Cursor | null }> {
  const records: Fields[] = [];
  let { cursor } = options;
  const { change } = options.filter;
  let budget = SEARCH_BYTES;
  for (const path of paths) {
    const file = await open(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return null;
      throw error;
    });
    if (file === null) continue;
    try {
      const stats = await file.stat({ bigint: true });
      const inode = String(stats.ino);
      if (cursor !== null && cursor.inode !== inode) continue;
      let offset = Math.min(Number(stats.size), cursor?.offset ?? Number.POSITIVE_INFINITY);
      cursor = null;
      if (change) offset = await offsetAfter(file, offset, change.latestMs + LOGGING_DELAY_MS);
      for await (const { line, start } of linesBefore(file, offset)) {
        if (records.length === options.limit || budget <= 0) {
          return { records, next: { inode, offset } };
        }
        offset = start;
        budget -= line.length + 1;
        const record = parse(line);
        if (record && change && timeOf(record) < change.earliestMs) return { records, next: null };
        if (record !== null && matches(record, options.filter)) records.push(record);
      }
    } finally {
      await file.close();
    }
  }
  return { records, next: null };
}

/** Bisects the file, and returns an offset up to `end` after which all records are newer than `timeMs`. */
async function offsetAfter(file: FileHandle, end: number, timeMs: number): Promise<number> {
  const buffer = Buffer.alloc(READ_BYTES);
  let [low, high, found] = [0, end, end];
  while (high - low > READ_BYTES) {
    const middle = Math.floor((low + high) / 2);
    const { bytesRead } = await file.read(buffer, 0, READ_BYTES, middle);
    const match = TIMESTAMP.exec(buffer.toString("latin1", 0, bytesRead));
    if (match !== null && Date.parse(match[1]!) > timeMs)
      [high, found] = [middle, middle + match.index + 1];
    else low = middle;
  }
  return Math.min(end, found);
}

async function* linesBefore(file: FileHandle, end: number) {
  /** The chunks after `position` that belong to a line whose start has not been read yet. */
  let tail: Buffer[] = [];
  for (let position = end; position > 0;) {
    const length = Math.min(READ_BYTES, position);
    position -= length;
    const { buffer } = await file.read(Buffer.alloc(length), 0, length, position);
    for (let lineEnd = length; ;) {
      const newline = lineEnd === 0 ? -1 : buffer.lastIndexOf(NEWLINE, lineEnd - 1);
      tail.unshift(buffer.subarray(newline + 1, lineEnd));
      if (newline < 0 && position > 0) break;
      const line = Buffer.concat(tail);
      tail = [];
      if (line.length > 0) yield { line, start: position + newline + 1 };
      if (newline < 0) break;
      lineEnd = newline;
    }
  }
}

/** Returns null for a partial record, which results from a crash or from a write in progress. */
function parse(line: Buffer): Fields | null {
  try {
    const record: unknown = JSON.parse(line.toString());
    return typeof record === "object" ? (record as Fields | null) : null;
  } catch {
    return null;
  }
}

function matches(record: Fields, filter: Filter): boolean {
  const { user, verb, prefix, lease, isFailed, omitsReads, change } = filter;
  if (omitsReads === true && isSuccessfulRead(record)) return false;
  if (change !== undefined && !hasMade(record, change)) return false;
  if (user !== undefined && record["user"] !== user && record["claimed_user"] !== user)
    return false;
  if (verb !== undefined && record["verb"] !== verb) return false;
  if (lease !== undefined && !hasLease(record, lease)) return false;
  if (isFailed !== undefined && isFailed !== ((record["code"] ?? "OK") !== "OK")) return false;
  return prefix === undefined || touches(record, prefix);
}

function isSuccessfulRead({ verb, method, code = "OK" }: Fields): boolean {
  return code === "OK" && (verb === "read" || verb === "watch" || method === "GET /api/v1/audit");
}

const timeOf = (record: Fields): number => Date.parse(String(record["ts"]));

/** A request that changes nothing also reports a revision, so the record must write the key. */
function hasMade(record: Fields, { key, revision, latestMs }: Change): boolean {
  if (record["revision"] !== revision || record["code"] !== "OK") return false;
  return timeOf(record) <= latestMs + LOGGING_DELAY_MS && writes(record, key);
}

function writes(record: Fields, key: ByteText): boolean {
  const kind = record["op"] ?? record["method"];
  const start = bytesOf(record, "key");
  if (kind === "Put" || kind === "put") return start === key;
  if (kind !== "DeleteRange" && kind !== "delete")
    return [record["ops"] ?? []].flat().some((operation) => writes(operation as Fields, key));
  if (start === null || !(Number(record["count"]) > 0)) return false;
  const end = bytesOf(record, "range_end") ?? "";
  return start === key || (start < key && (end === "\0" || end > key));
}

const operationsOf = (record: Fields) =>
  [record["ops"] ?? [], record["failure_ops"] ?? []].flat() as Fields[];

function hasLease(record: Fields, lease: string): boolean {
  return record["lease"] === lease || operationsOf(record).some((one) => hasLease(one, lease));
}

function touches(record: Fields, prefix: ByteText): boolean {
  const key = bytesOf(record, "key");
  if (key === null) return operationsOf(record).some((operation) => touches(operation, prefix));
  const end = bytesOf(record, "range_end") ?? "";
  return key.startsWith(prefix) || (key < prefix && (end === "\0" || end > prefix));
}

function bytesOf(record: Fields, name: string): ByteText | null {
  const text = record[name];
  if (typeof text === "string") return bytesToLatin1(Buffer.from(text));
  const base64 = record[`${name}_base64`];
  return typeof base64 === "string" ? bytesToLatin1(Buffer.from(base64, "base64")) : null;
}
