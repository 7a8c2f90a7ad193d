/** Collects and prints the differences between the cluster and a wanted state. */

import { bytesToText } from "@kvorum/base";
import { count } from "@kvorum/command-kit";
import { splitHeader } from "@kvorum/key-formats/consul";
import { actionOf, guardOf, hasValue, transactionsOf } from "@kvorum/key-formats/planner";
import { isQueueKey } from "@kvorum/key-formats/queue";
import type { mvccpb } from "@kvorum/proto";
import { diffLines } from "./line-diff.ts";
import type { Session } from "./session.ts";
import { hasLease, writeBytes } from "./write-back.ts";

/** The text output lists at most this many keys per action. The JSON output lists all keys. */
const LISTED_KEYS = 128;
/** etcd's default `--max-request-bytes`. */
const REQUEST_BYTES = 1.5 * 2 ** 20;
const REQUEST_HEADER_BYTES = 1024;
const CONSUL_HEADER_BYTES = 256;
const NULL_LABEL = "omit (null in the source)";

/** One key in the wanted state and at the plan's revision. */
export interface Pair<Source> {
  readonly key: Uint8Array;
  /** Null if the key should not exist. */
  readonly wanted: Uint8Array | null;
  /** Whether the wanted value comes from a key with a lease. */
  readonly hadLease: boolean;
  readonly current: mvccpb.KeyValue | undefined;
  /** Identifies the wanted value when the plan is applied. A plan retains only this, not `wanted`. */
  readonly source: Source;
  /** One of the plan's `skips`, if the key must not be written. */
  readonly skip?: string | undefined;
}

export interface Step<Source> {
  readonly key: Uint8Array;
  readonly source: Source;
  /** The key's mod revision at the plan's revision, or 0 if the key did not exist. */
  readonly modRevision: number;
  readonly bytes: number;
}

export interface PlanOptions {
  readonly command: string;
  readonly title: string;
  /** The label of the line that counts the changes. Default: "Plan". */
  readonly summary?: string;
  /** The name of the action that replaces a value. */
  readonly update: string;
  /** The command's reasons for skipping a key, by their JSON field. */
  readonly skips: Readonly<Record<string, string>>;
  /** The most lines that `--show-secrets` shows for one value. */
  readonly valueLines: number;
  /** Keys that the source names without a value. They are listed, but not compared. */
  readonly nulls?: readonly string[];
  /** Additional fields of the JSON output. */
  readonly fields: object;
}

export interface Plan<Source> {
  readonly command: string;
  /** The writes of each transaction. */
  readonly groups: readonly (readonly Step<Source>[])[];
  readonly compared: number;
  /** Whether a key of a queue is missing, and will not be created. */
  readonly skipsDeletedJobs: boolean;
  readonly json: object;
}

/** Returns the reason why the key must not be written, if there is one. */
export function skipOf({ key, wanted, hadLease, current, skip }: Pair<unknown>) {
  const name = bytesToText(key);
  // See docs/service-discovery/consul.md. A copied lock would never be released.
  const isLocked = (value?: Uint8Array | null) =>
    value && splitHeader(name, bytesToText(value.subarray(0, CONSUL_HEADER_BYTES))).session !== "";
  if (name.startsWith("kvorum/consul/") || isLocked(wanted) || isLocked(current?.value))
    return "consul";
  return hadLease || hasLease(current) ? "leased" : skip;
}

/**
 * Skips the keys of queues. Deleting one would lose a waiting job, and writing one would repeat a
 * finished job.
 */
export function skippingQueue<Source>(pair: Pair<Source>): Pair<Source> {
  const isQueue = isQueueKey(bytesToText(pair.key), pair.wanted, pair.current?.value);
  return isQueue ? { ...pair, skip: "queue" } : pair;
}

/** Returns the flags that hide values. Printed commands repeat them, but never `--show-secrets`. */
export const hidingWords = ({ flags }: Session): string[] =>
  ["mask-secrets", "no-values"].filter((name) => flags.bool(name)).map((name) => `--${name}`);

/** The largest `writeBytes` that one request can hold. */
export const maxWriteBytes = ({ flags }: Session): number =>
  (flags.counter("max-request-bytes") || REQUEST_BYTES) - REQUEST_HEADER_BYTES;

/** Prints the differences while it compares, unless the output is JSON. */
export async function readPlan<Source>(
  session: Session,
  pairs: AsyncIterable<Pair<Source>>,
  { command, title, update, valueLines, nulls = [], summary = "Plan", ...options }: PlanOptions,
): Promise<Plan<Source>> {
  const skips: PlanOptions["skips"] = {
    ...options.skips,
    queue: "belongs to a queue",
    leased: "has or had a lease",
    consul: "belongs to a Consul session",
  };
  const writes = [update, "create", "delete"];
  const steps = new Map(
    [...writes, ...Object.keys(skips)].map((action) => [action, [] as Step<Source>[]]),
  );
  const label = (action: string) => (action in skips ? `skip (${skips[action]})` : action);
  const show = (lines: readonly string[]) =>
    session.format !== "json" && session.print(null, lines);
  const detail = detailOf(session);
  let compared = 0;
  let unchanged = 0;
  for await (const pair of pairs) {
    const { wanted, current, source } = pair;
    session.signal.throwIfAborted();
    if (compared++ === 0) show([title]);
    session.progress.show(`comparing keys: ${compared}`);
    if (hasValue(current, wanted)) {
      unchanged++;
      continue;
    }
    const write = actionOf(current, wanted);
    const action = skipOf(pair) ?? (write === "update" ? update : write);
    // Copy the key, so that it does not retain the response.
    const key = Buffer.from(pair.key);
    const step = {
      key,
      source,
      modRevision: guardOf(current),
      bytes: writeBytes(key, wanted),
    };
    if (steps.get(action)!.push(step) > LISTED_KEYS) continue;
    show([`${label(action)} ${bytesToText(key)}`]);
    if (action in skips || detail === "keys") continue;
    const lines = detail === "values" ? diffOf(pair, valueLines) : [sizesOf(pair)];
    show(lines.map((line) => `  ${line}`));
  }
  for (const key of nulls.slice(0, LISTED_KEYS)) show([`${NULL_LABEL} ${key}`]);
  for (const [action, { length }] of [...steps, [NULL_LABEL, nulls] as const]) {
    if (length > LISTED_KEYS)
      show([`${label(action)} ${count(length - LISTED_KEYS, "more key")}; -w json lists all`]);
  }
  const due = writes.flatMap((action) => steps.get(action)!);
  // A higher limit of the client does not prove that the members have it too.
  const maxBytes = Math.min(maxWriteBytes(session), REQUEST_BYTES - REQUEST_HEADER_BYTES);
  const groups = transactionsOf(due, maxBytes, ({ bytes }) => bytes);
  const counts = writes.map((action) => `${steps.get(action)!.length} to ${action}`);
  const skipped = compared - unchanged - due.length;
  show([`${summary}: ${counts.join(", ")}, ${skipped} to skip, ${unchanged} unchanged.`]);
  if (groups.length > 1)
    show([`The ${command} is not atomic: it takes ${groups.length} transactions.`]);
  const canShow = session.flags.specs.some(({ name }) => name === "show-secrets");
  if (due.length > 0 && canShow && detail === "sizes" && !session.flags.bool("mask-secrets"))
    show(["Values are hidden. To print them, add --show-secrets."]);
  const names = [...steps].map(([action, all]) => [action, all.map(({ key }) => bytesToText(key))]);
  const json = {
    ...options.fields,
    ...Object.fromEntries(names),
    ...(nulls.length > 0 && { nulls }),
    unchanged,
    atomic: groups.length <= 1,
    written: 0,
    conflicts: [],
  };
  const skipsDeletedJobs = steps.get("queue")!.some(({ modRevision }) => modRevision === 0);
  return { command, groups, compared, skipsDeletedJobs, json };
}

/** Any value can be a secret, and a terminal can belong to a CI job, so only a flag reveals values. */
function detailOf({ flags }: Session): "keys" | "sizes" | "values" {
  if (flags.bool("no-values")) return "keys";
  return flags.bool("show-secrets") && !flags.bool("mask-secrets") ? "values" : "sizes";
}

function sizesOf({ wanted, current }: Pair<unknown>): string {
  const sizes = [current?.value, wanted].flatMap((one) => (one ? [count(one.length, "byte")] : []));
  return `(${sizes.join(" -> ")})`;
}

function diffOf({ wanted, current }: Pair<unknown>, maxLines: number): string[] {
  const lines = diffLines(current?.value ?? null, wanted);
  if (lines.length <= maxLines) return lines;
  return [...lines.slice(0, maxLines), `(${count(lines.length - maxLines, "more line")})`];
}
