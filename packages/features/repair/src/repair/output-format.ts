/** The format of a repair's result. Each one is converted from the same repaired member. */

import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { appendFile } from "node:fs/promises";
import { join } from "node:path";
import { shellWord } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import type { Session } from "@kvorum/feature-kit/command";
import type { RecoveryIntent } from "@kvorum/member";
import { handBack, parseRelease, type Release } from "@kvorum/offline";
import { dataLayout, NodeFileSystem } from "@kvorum/storage";
import { reporter } from "../recover/long-work.ts";

export interface OutputFormat {
  /** The Go release. Null selects Kvorum's format, or the data's cluster version for a snapshot file. */
  readonly release: Release | null;
  readonly isSnapshot: boolean;
}

export function readOutputFormat({ flags }: Session): OutputFormat {
  const version = flags.string("target-version");
  return {
    release: version === "" ? null : parseRelease(version),
    isSnapshot: flags.bool("as-snapshot"),
  };
}

export const isGoFormat = ({ release, isSnapshot }: OutputFormat): boolean =>
  release !== null || isSnapshot;

/** Returns what the format cannot hold. */
export function formatLosses({ release, isSnapshot }: OutputFormat): string[] {
  if (!isSnapshot && release?.servesV2 !== false) return [];
  const format = isSnapshot ? "a snapshot file" : `Go etcd ${release!.text}`;
  return [`Any v2 keys, which ${format} cannot hold.`];
}

/** Converts the member in `draft`, and returns the path of the snapshot file or the `member` directory. */
export async function convertForGo(
  session: Session,
  draft: string,
  { release, isSnapshot }: OutputFormat,
  { clusterId, newMemberId: memberId }: RecoveryIntent,
): Promise<string> {
  const fileSystem = new NodeFileSystem();
  const output = dataLayout(join(draft, "go"));
  const { sizeBytes } = fileSystem.status(dataLayout(draft).lmdbFile)!;
  const report = reporter(session, "writing and verifying Go etcd's database");
  await handBack({
    fileSystem,
    timers: unreferencedTimers,
    dataDirectory: draft,
    walDirectory: null,
    outputDirectory: output.path,
    outputWalDirectory: null,
    release,
    // This drops the removed members. A restore can derive one of their IDs again.
    ...(isSnapshot ? { identity: { clusterId, memberId } } : {}),
    // The plan has already named what the format cannot hold.
    log() {},
    onProgress: (doneBytes) => report(doneBytes / (2 * sizeBytes)),
  });
  if (!isSnapshot) return output.memberDirectory;
  const hash = createHash("sha256");
  for await (const chunk of createReadStream(output.bboltFile, { signal: session.signal }))
    hash.update(chunk);
  await appendFile(output.bboltFile, hash.digest(), { flush: true });
  return output.bboltFile;
}

/** @param origin - the Go release that wrote the data: null if it is unknown, undefined for Kvorum's data. */
export function applyFlags(format: OutputFormat, origin: Release | null | undefined): string {
  const release = format.release ?? origin;
  const target = release === undefined ? "" : ` --target-version ${release?.text ?? "X.Y"}`;
  const out = format.isSnapshot ? "NEW_FILE" : "NEW_DIRECTORY";
  return `--apply --out ${out}${format.release === null ? target : ""}`;
}

export function stepsForGo(
  { release, isSnapshot }: OutputFormat,
  out: string,
  wal: string,
): string[] {
  const program = release === null ? "etcd" : `Go etcd ${release.text}`;
  if (isSnapshot) {
    const tool = release?.minor === 4 ? "etcdctl" : "etcdutl";
    return [
      `Restore the file like any snapshot of ${program}, for example with: ${tool} snapshot restore ${shellWord(out)}`,
    ];
  }
  return [
    `Start ${program} with its usual flags and --data-dir ${shellWord(out)}.${wal}`,
    "Take a backup. Add any other members with 'etcdctl member add' and empty directories.",
  ];
}

/** The first step after the data of a Go member was written in Kvorum's format. */
export function returnToGo(origin: Release | null, out: string): string {
  const version = origin?.text ?? "X.Y";
  return `Only Kvorum can read this directory, and only its etcdutl converts it. To return to Go etcd ${version}, run: etcdutl hand-back --data-dir ${shellWord(out)} --output-dir NEW_DIRECTORY --target-version ${version}`;
}
