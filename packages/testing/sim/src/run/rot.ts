/**
 * Corrupts data that a member wrote earlier. The faults are misdirected writes, unreadable sectors,
 * and bit rot in a bit, byte, sector or page. They affect the WAL, snapshot files and store
 * records, whether or not the member is running.
 *
 * Two kinds of corruption are never injected: a zeroed sector in the last segment, and a changed
 * byte in the last record. In etcd's WAL format, both are indistinguishable from a torn write.
 */

import type { SeededRandom } from "@kvorum/base";
import { withChecksum } from "@kvorum/storage/testing";
import type { SimulatedMember } from "../cluster/cluster.ts";

const DIRECTORIES = ["/data/member/wal", "/data/member/snap"];
const SECTOR_BYTES = 512;
const PAGE_BYTES = 4096;
const EVERYTHING = { start: new Uint8Array(0), end: null };

/**
 * Corrupts random data on the member's disk. Returns a description of the corruption, or null if
 * the disk has no data yet.
 */
export function rot(member: SimulatedMember, random: SeededRandom): string | null {
  if (random.chance(1, 3)) return rotRecord(member, random);
  const path = pickFile(member, random);
  if (path === null) return null;
  const { files, damage } = member.disk;
  const content = files.peek(path)!;
  const records = path.endsWith(".wal") ? recordsOf(content) : [];
  const last = records[records.length - 1]?.from || content.length;
  // Prefer the written part of the segment. Most of a segment is still empty, and corruption in the
  // empty part matters less.
  const offset = random.below(random.chance(4, 5) ? last : content.length);
  const form = random.below(6);
  if (form === 0) {
    const from = offset - (offset % SECTOR_BYTES);
    damage.makeUnreadable(path, from, from + SECTOR_BYTES);
    return `sector at ${from} of ${path} is unreadable`;
  }
  damage.changed(path);
  if (form === 1 && records.length > 3) {
    // Misdirected write: overwrite a record with another complete record of the same length.
    const target = records[random.below(records.length - 1)]!;
    const others = records.filter(({ from, to }) => to - from === target.to - target.from);
    const source = random.pick(others);
    overwrite(member, path, target.from, content.subarray(source.from, source.to));
    return `record at ${source.from} of ${path} is at ${target.from} as well`;
  }
  if (form <= 3) {
    const mask = form === 2 ? 1 << random.below(8) : 1 + random.below(255);
    files.damage(path, { offset, mask });
    return `byte at ${offset} of ${path} is changed by ${mask}`;
  }
  const length = form === 4 ? SECTOR_BYTES : PAGE_BYTES;
  const from = offset - (offset % length);
  for (let at = from; at < from + length; at++) {
    files.damage(path, { offset: at, mask: 1 + random.below(255) });
  }
  return `${length} bytes at ${from} of ${path} are changed`;
}

function pickFile(member: SimulatedMember, random: SeededRandom): string | null {
  const fileSystem = member.disk.files.fileSystem();
  const paths: string[] = [];
  for (const directory of DIRECTORIES) {
    if (fileSystem.status(directory) === null) continue;
    for (const name of fileSystem.list(directory)) {
      const path = `${directory}/${name}`;
      const isOurs = /\.(?:wal|snap|db)$/.test(name);
      if (isOurs && fileSystem.status(path)!.sizeBytes > 0) paths.push(path);
    }
  }
  return paths.length === 0 ? null : random.pick(paths);
}

/**
 * Returns the frames of a WAL segment. Each frame consists of an 8-byte header, the data and
 * padding. The header holds the 56-bit length and the padding size.
 */
function recordsOf(content: Uint8Array): { readonly from: number; readonly to: number }[] {
  const records: { from: number; to: number }[] = [];
  const view = new DataView(content.buffer, content.byteOffset, content.length);
  for (let from = 0; from + 8 <= content.length;) {
    const low = view.getUint32(from, true);
    const to = from + 8 + low + (content[from + 7]! & 7);
    if (low === 0 || to > content.length) break;
    records.push({ from, to });
    from = to;
  }
  return records;
}

function overwrite(member: SimulatedMember, path: string, offset: number, bytes: Uint8Array): void {
  const { files } = member.disk;
  const before = files.peek(path)!;
  for (let i = 0; i < bytes.length; i++) {
    const mask = before[offset + i]! ^ bytes[i]!;
    if (mask !== 0) files.damage(path, { offset: offset + i, mask });
  }
}

/**
 * Corrupts a store record by changing it, replacing it with another record, or making its page
 * unreadable.
 */
function rotRecord(member: SimulatedMember, random: SeededRandom): string | null {
  const { content, disk } = member;
  const bucket = random.pick(["key", "key", "key", "lease", "members", "meta"] as const);
  const pairs: { readonly key: Uint8Array; readonly value: Uint8Array }[] = [];
  content.backend.scan(bucket, EVERYTHING, (key, value) => {
    pairs.push({ key: key.slice(), value });
    return true;
  });
  if (pairs.length === 0) return null;
  const { key, value } = random.pick(pairs);
  const where = `record ${Buffer.from(key).toString("hex")} of bucket ${bucket}`;
  const form = random.below(6);
  if (form === 0) {
    disk.damage.replaceRecord(value, null);
    return `${where} is unreadable`;
  }
  const other = random.pick(pairs);
  if (form === 1 && other.value !== value) {
    disk.damage.replaceRecord(value, withChecksum(bucket, other.key, other.value));
    return `${where} is that of another place`;
  }
  const stored = withChecksum(bucket, key, value);
  const from = random.below(stored.length);
  const mask = form === 2 ? 1 << random.below(8) : 1 + random.below(255);
  const to = form <= 3 ? from + 1 : stored.length;
  for (let at = from; at < to; at++) stored[at]! ^= mask;
  disk.damage.replaceRecord(value, stored);
  return `${where} is changed from byte ${from} on`;
}
