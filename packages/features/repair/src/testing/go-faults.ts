/** Damages a copy of a Go member's directory. */

import {
  copyFileSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { SeededRandom } from "@kvorum/base";
import { type DataLayout, LogSurvey, NodeFileSystem, Wal } from "@kvorum/storage";
import type { GoHistory } from "./go-history.ts";

const PAGE = 4096;

interface Target extends DataLayout {
  readonly history: GoHistory;
  readonly random: SeededRandom;
}

function edit(path: string, change: (content: Buffer) => unknown): void {
  const content = readFileSync(path);
  change(content);
  writeFileSync(path, content);
}

const zeroPage = (content: Buffer, id: number) => content.fill(0, id * PAGE, (id + 1) * PAGE);
const newestMeta = (content: Buffer) =>
  content.readBigUInt64LE(64) > content.readBigUInt64LE(PAGE + 64) ? 0 : PAGE;
const metaField = (content: Buffer, at: number) => content.readUInt32LE(newestMeta(content) + at);
const filesOf = (directory: string, suffix: string) =>
  readdirSync(directory).flatMap((name) => (name.endsWith(suffix) ? join(directory, name) : []));

export const GO_FAULTS = {
  "no db": ({ bboltFile }) => rmSync(bboltFile),
  "empty db": ({ bboltFile }) => truncateSync(bboltFile),
  "zeroed db": ({ bboltFile }) => edit(bboltFile, (content) => content.fill(0)),
  "old db": ({ bboltFile, history }) => copyFileSync(history.old.path, bboltFile),
  "meta page": ({ bboltFile }) => edit(bboltFile, (all) => zeroPage(all, newestMeta(all) / PAGE)),
  "meta pages": ({ bboltFile }) => edit(bboltFile, (content) => content.fill(0, 0, 2 * PAGE)),
  "root page": ({ bboltFile }) => edit(bboltFile, (all) => zeroPage(all, metaField(all, 32))),
  pages: ({ bboltFile, random }) =>
    edit(bboltFile, (content) => {
      for (let i = 0; i < 4; i++) zeroPage(content, 2 + random.below(metaField(content, 56) - 2));
    }),
  "stale pages": ({ bboltFile, history, random }) =>
    edit(bboltFile, (content) => {
      const old = readFileSync(history.old.path);
      for (let i = 0; i < 3; i++) {
        const at = PAGE * (2 + random.below(metaField(old, 56) - 2));
        old.copy(content, at, at, at + PAGE);
      }
    }),
  "truncated db": ({ bboltFile, random }) =>
    truncateSync(bboltFile, PAGE * (metaField(readFileSync(bboltFile), 56) - 1 - random.below(4))),
  "no WAL": ({ walDirectory }) => rmSync(walDirectory, { recursive: true }),
  "WAL byte": ({ walDirectory, random }) =>
    edit(filesOf(walDirectory, ".wal")[0]!, (content) => {
      const at = random.below(content.findLastIndex(Boolean) - 2048);
      content.fill(0xa5, at, at + 16);
    }),
  "no .snap": ({ snapDirectory }) => {
    for (const path of filesOf(snapDirectory, ".snap")) rmSync(path);
  },
  ".snap byte": ({ snapDirectory }) =>
    edit(filesOf(snapDirectory, ".snap").at(-1)!, (content) => content.fill(0x21, 40, 44)),
  ".snap.db": ({ snapDirectory, history: { old } }) =>
    copyFileSync(
      old.path,
      join(snapDirectory, `${old.index.toString(16).padStart(16, "0")}.snap.db`),
    ),
  /** The WAL starts shortly before the old database, as if its first segments had been purged. */
  purged: ({ walDirectory: directory, history }: Omit<Target, "random">) => {
    const at = { fileSystem: new NodeFileSystem(), directory };
    const reading = LogSurvey.read(at);
    let step = reading.next();
    while (step.done !== true) step = reading.next();
    const log = step.value;
    const first = history.old.index - 10;
    const entries = [...log.entries(first, log.highest.index)];
    rmSync(directory, { recursive: true });
    const wal = Wal.create({ ...at, metadata: log.metadata! });
    wal.saveSnapshot({ index: first - 1, term: log.termAt(first - 1)!, confState: null });
    wal.append({ entries, hardState: log.hardState });
    wal.saveSnapshot({ ...log.start!, confState: null });
    wal.sync();
    wal.close();
    truncateSync(filesOf(directory, ".wal")[0]!, 1 << 19);
  },
} satisfies Record<string, (target: Target) => void>;

export interface GoCase {
  readonly faults: readonly (keyof typeof GO_FAULTS)[];
  /** Set if the files still hold every write, so that the plan must keep them all. */
  readonly isRecoverable?: true;
  /** Whether the old database is passed as a snapshot file. */
  readonly hasSnapshot?: true;
}

export const GO_CASES: readonly GoCase[] = [
  { faults: ["zeroed db"], isRecoverable: true },
  { faults: ["old db", "purged"], isRecoverable: true },
  { faults: ["pages", "purged"] },
  { faults: ["WAL byte"] },
  { faults: ["no db", "purged"], isRecoverable: true, hasSnapshot: true },
  { faults: ["meta page", "purged"], isRecoverable: true },
  { faults: ["meta pages", "purged"], isRecoverable: true },
  { faults: ["pages", "no WAL"] },
  { faults: [".snap byte", "old db"], isRecoverable: true },
  { faults: ["empty db", ".snap.db", "purged"], isRecoverable: true },
  { faults: ["old db", "WAL byte"] },
  { faults: ["truncated db", "purged"] },
  { faults: ["no .snap", "old db", "purged"], isRecoverable: true },
  { faults: ["root page", "purged"] },
  { faults: ["no WAL"] },
  { faults: ["stale pages", "purged"] },
  { faults: ["pages"], isRecoverable: true },
  { faults: ["no db", "WAL byte"] },
  { faults: ["pages", "WAL byte"] },
];
