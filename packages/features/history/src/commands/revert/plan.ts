/** Compares two states of the cluster's history. The plan holds no values, so it can be large. */

import { bytesToLatin1, compareBytes, equalBytes } from "@kvorum/base";
import { type Client, kv } from "@kvorum/client";
import type { Interval } from "@kvorum/feature-kit";
import { hasLease, readPages, writeBytes } from "@kvorum/feature-kit/command";
import type { mvccpb } from "@kvorum/proto";

type Entry = mvccpb.KeyValue | undefined;

/** One key in the source state and in the state for which the plan is made. */
export interface Pair {
  readonly past: Entry;
  readonly current: Entry;
  readonly sourceRevision: number;
  /** Whether another write followed the one that is undone. */
  readonly isSuperseded?: boolean;
}

export const WRITING_ACTIONS = ["revert", "create", "delete"] as const;
export const SKIPPING_ACTIONS = ["new", "leased", "consul", "changed"] as const;
export type Action = (typeof WRITING_ACTIONS | typeof SKIPPING_ACTIONS)[number];

export interface Step {
  readonly action: Action;
  readonly key: Uint8Array;
  readonly sourceRevision: number;
  /** The key's mod revision at the plan's revision, or 0 if the key did not exist. */
  readonly modRevision: number;
  readonly bytes: number;
}

/** See docs/service-discovery/consul.md. A restored lock would never be released. */
const CONSUL_SESSIONS = /^kvorum\/consul\//;
const CONSUL_LOCK =
  /^\xffkvorum-consul-kv\/1 \{"flags":"\d+","lockIndex":\d+,"session":"[\w-]+"\}\n/;
const CONSUL_HEADER_BYTES = 256;

/** Returns null if the key is unchanged. */
export function stepOf(pair: Pair, deletesNew: boolean): Step | null {
  const { past, current, sourceRevision } = pair;
  if (haveSameValue(past, current)) return null;
  // Copy the key, so that it does not retain the response.
  const key = Buffer.from((past ?? current)!.key);
  let action: Action = current === undefined ? "create" : "revert";
  if (past === undefined) action = deletesNew ? "delete" : "new";
  if (pair.isSuperseded) action = "changed";
  if (hasLease(past) || hasLease(current)) action = "leased";
  if (belongsToConsulSession(past) || belongsToConsulSession(current)) action = "consul";
  const bytes = writeBytes(key, past?.value ?? null);
  return { action, key, sourceRevision, modRevision: current?.modRevision ?? 0, bytes };
}

export function haveSameValue(a: Entry, b: Entry): boolean {
  return a === undefined || b === undefined ? a === b : equalBytes(a.value, b.value);
}

function belongsToConsulSession(entry: Entry): boolean {
  if (entry === undefined) return false;
  const key = bytesToLatin1(entry.key);
  if (!key.startsWith("consul/")) return CONSUL_SESSIONS.test(key);
  return CONSUL_LOCK.test(bytesToLatin1(entry.value.subarray(0, CONSUL_HEADER_BYTES)));
}

/** Yields each key that exists at either revision, in order. */
export async function* pairsBetween(
  client: Client,
  keys: Interval,
  sourceRevision: number,
  planRevision: number,
): AsyncGenerator<Pair> {
  async function* entriesAt(revision: number): AsyncGenerator<mvccpb.KeyValue, undefined> {
    const pages = readPages((range) => client.unary(kv.range, { ...range, revision }), keys);
    for await (const page of pages) yield* page;
  }
  const [pasts, currents] = [entriesAt(sourceRevision), entriesAt(planRevision)];
  let past = (await pasts.next()).value;
  let current = (await currents.next()).value;
  while (past !== undefined || current !== undefined) {
    const order = past && current ? compareBytes(past.key, current.key) : past ? -1 : 1;
    yield {
      past: order <= 0 ? past : undefined,
      current: order >= 0 ? current : undefined,
      sourceRevision,
    };
    if (order <= 0) past = (await pasts.next()).value;
    if (order >= 0) current = (await currents.next()).value;
  }
}
