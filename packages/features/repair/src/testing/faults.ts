/** What happens to real disks. */

import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { SeededRandom } from "@kvorum/base";
import type { DataLayout } from "@kvorum/storage";
import type { Written } from "./member-files.ts";

const BLOCK = 4096;

export interface Faults {
  readonly text: string;
  readonly hasStalePages: boolean;
  /** The applied index of the store, if it is still a file that the member once had. */
  readonly intactStore: number | null;
  /** The entries that the WAL is certain to hold, under the same condition. */
  readonly intactLog: { readonly first: number; readonly last: number } | null;
}

export function damageMember(
  random: SeededRandom,
  { lmdbFile, walDirectory }: DataLayout,
  { commits, olderWal, first }: Written,
  lastIndex: number,
): Faults {
  const target = random.pick(["store", "store", "store", "log", "both", "both"]);
  const texts: string[] = [];
  let intactStore: number | null = commits.at(-1)!.index;
  let intactLog: Faults["intactLog"] = { first, last: lastIndex };
  let hasStalePages = false;
  if (target !== "log") {
    const kind = random.pick([
      "bytes",
      "bytes",
      "stale block",
      "stale block",
      "power cut",
      "power cut",
      "rollback",
    ]);
    const older = random.pick(commits.length > 1 ? commits.slice(0, -1) : commits);
    intactStore = kind === "rollback" ? older.index : null;
    hasStalePages = kind === "stale block" || kind === "power cut";
    if (kind === "rollback") writeFileSync(lmdbFile, older.bytes);
    else if (hasStalePages)
      loseWrites(random, lmdbFile, kind === "power cut" ? commits : commits.slice(-2), kind);
    texts.push(`store: ${kind === "bytes" ? damageBytes(random, lmdbFile) : kind}`);
  }
  if (target !== "store") {
    const kind = random.pick(["bytes", "bytes", "bytes", "rollback", "lost"]);
    const segment = random.pick(
      readdirSync(walDirectory)
        .filter((name) => name.endsWith(".wal"))
        .sort(),
    );
    intactLog = kind === "rollback" ? olderWal : null;
    if (kind !== "bytes") rmSync(walDirectory, { recursive: true });
    if (kind === "rollback") cpSync(olderWal.path, walDirectory, { recursive: true });
    texts.push(
      `log: ${kind === "bytes" ? damageBytes(random, join(walDirectory, segment)) : kind}`,
    );
  }
  return { text: texts.join(", "), hasStalePages, intactStore, intactLog };
}

/** Blocks keep their earlier contents: one of the last commit, or many of the last few commits. */
function loseWrites(
  random: SeededRandom,
  path: string,
  commits: Written["commits"],
  kind: string,
): void {
  const content = readFileSync(path);
  const versions = commits.slice(random.below(commits.length - 1 || 1)).map(({ bytes }) => bytes);
  const blockOf = (bytes: Buffer, at: number) =>
    Buffer.concat([bytes.subarray(at, at + BLOCK)], BLOCK);
  const changed: number[] = [];
  for (let at = 0; at < content.length; at += BLOCK) {
    if (!blockOf(versions[0]!, at).equals(blockOf(content, at))) changed.push(at);
  }
  if (changed.length === 0) return;
  const lost =
    kind === "power cut" ? changed.filter(() => random.below(2) === 0) : [random.pick(changed)];
  for (const at of lost)
    blockOf(versions[random.below(versions.length - 1 || 1)]!, at).copy(content, at);
  writeFileSync(path, content);
}

function damageBytes(random: SeededRandom, path: string): string {
  const content = readFileSync(path);
  const kind = random.pick(["flips", "flips", "zeros", "zeros", "truncation", "deletion"]);
  const usedBytes = content.findLastIndex((byte) => byte !== 0) + 1;
  for (let i = random.pick([1, 3, 10]); i > 0; i--) {
    const at = random.below(usedBytes);
    if (kind === "flips") content[at]! ^= 1 << random.below(8);
    if (kind === "zeros")
      content
        .subarray(at - (at % BLOCK))
        .subarray(0, BLOCK)
        .fill(0);
  }
  if (kind === "deletion") rmSync(path);
  else
    writeFileSync(
      path,
      kind === "truncation" ? content.subarray(0, random.below(usedBytes)) : content,
    );
  return kind;
}
