/** Damages and repairs the files of stopped members. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { etcdserverpb } from "@kvorum/proto";
import type { ClusterMember } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";

export const storeOf = (member: ClusterMember): string =>
  join(member.dataDirectory, "member/snap/kvorum.mdb");
export const walOf = (member: ClusterMember): string => join(member.dataDirectory, "member/wal");

export function filesIn(directory: string): string[] {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) =>
    join(directory, name),
  );
  return paths.filter((path) => statSync(path).isFile()).sort();
}

export function digestOf(directory: string): string {
  const hash = createHash("sha1");
  for (const path of filesIn(directory)) hash.update(path).update(readFileSync(path));
  return hash.digest("hex");
}

/** Flips a bit in every occurrence of `text`. */
export function corrupt(path: string, text: string): void {
  const content = readFileSync(path);
  assert.ok(content.includes(text), `${path} does not contain ${text}`);
  for (let at = content.indexOf(text); at >= 0; at = content.indexOf(text, at)) content[at]! ^= 1;
  writeFileSync(path, content);
}

/** Returns the revision of the write. */
export async function put(member: ClusterMember, key: string, value: string): Promise<number> {
  const request = { key: Buffer.from(key), value: Buffer.from(value) };
  const { header } = await (await member.control()).invoke<etcdserverpb.PutResponse>(
    "KV/Put",
    request,
  );
  return header!.revision;
}

export async function readAll(member: ClusterMember): Promise<Map<string, string>> {
  const request = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), serializable: true };
  const { kvs } = await (await member.control()).invoke<etcdserverpb.RangeResponse>(
    "KV/Range",
    request,
  );
  return new Map(kvs.map(({ key, value }) => [`${Buffer.from(key)}`, `${Buffer.from(value)}`]));
}

export interface RepairResult {
  readonly stderr: string;
  readonly lastKnownIndex: number;
  readonly plan?: {
    readonly kind: string;
    readonly keptIndex?: number;
    readonly losses?: string[];
  };
}

/** Runs `kvorum repair --apply`. If it succeeds, its result replaces the member's data directory. */
export async function repair(
  { dataDirectory }: ClusterMember,
  ...flags: string[]
): Promise<RepairResult> {
  const out = `${dataDirectory}.new`;
  const before = digestOf(dataDirectory);
  const { exit, stdout, stderr } = await runKvorum([
    "repair",
    "--data-dir",
    dataDirectory,
    "--apply",
    "--out",
    out,
    "-w",
    "json",
    ...flags,
  ]);
  assert.equal(digestOf(dataDirectory), before, "the original was changed");
  if (exit === 0) {
    rmSync(dataDirectory, { recursive: true });
    renameSync(out, dataDirectory);
  }
  return { ...JSON.parse(stdout || "{}"), stderr };
}

export async function restart(...members: ClusterMember[]): Promise<void> {
  for (const member of members) member.launch();
  for (const member of members) await member.serving();
}
