/** The values that checkers and agents write. Times are milliseconds since the Unix epoch. */

import { HEALTH_STATES, type HealthState } from "./check.ts";
import { checkText, Fields, invalid, isObject, unlessZero } from "./fields.ts";
import type { FreeSpace } from "./free-space.ts";
import type { CatalogLayout } from "./keys.ts";
import { MAX_CHECKS, MAX_MAP_ENTRIES, MAX_REASON_LENGTH } from "./limits.ts";

/** The outcome of one probe or heartbeat. */
export interface CheckResult {
  readonly state: HealthState;
  readonly reason: string;
}

/**
 * The state of a check. `reason` comes from the result that caused the last state change, not from
 * the latest result.
 */
export interface CheckStatus extends CheckResult {
  readonly id: string;
  /** 0 until the check has a result. */
  readonly sinceMs: number;
}

export interface Health {
  readonly checks: readonly CheckStatus[];
  /**
   * The times at which the instance recently failed or recovered, oldest first. Used for flap
   * damping.
   */
  readonly changesMs: readonly number[];
  /** If not 0, the instance has recovered but flap damping keeps it unlisted until this time. */
  readonly heldUntilMs: number;
}

/** The optional fields come from the definition of a registered check. */
export type NodeCheckStatus = CheckStatus & {
  readonly name?: string;
  readonly notes?: string;
  readonly type?: string;
};

/** What an agent publishes about its host, or what a client has registered about a node. */
export interface NodeRecord {
  readonly address: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly checks: readonly NodeCheckStatus[];
  /** The record was not written by an agent. */
  readonly isAgentless?: boolean;
  /** If the agent's lease expires, the node and the services of Consul's files stay, as failed. */
  readonly isRetained?: boolean;
  /** The agent's lease has expired. The view derives such a record from a `RetainedNode`. */
  readonly hasFailed?: boolean;
  /** The agent has stopped cleanly. The members delete this record with the retained copies. */
  readonly hasLeft?: boolean;
  /** The node was registered through Consul's `catalog/register`, with these optional fields. */
  readonly external?: { readonly id: string; readonly addresses: Readonly<Record<string, string>> };
}

/** The members' copy of a record with `isRetained`. */
export interface RetainedNode extends Pick<NodeRecord, "address" | "metadata"> {
  /** When a member noticed that the original is missing, or 0. */
  readonly failedAtMs: number;
}

/**
 * Describes a member that runs checks. Clients read the cluster's catalog layout from this record.
 */
export interface CheckerRecord extends CatalogLayout {
  readonly name: string;
  /** Whether the member has `--health-check-allow`, and therefore runs network checks. */
  readonly canProbe: boolean;
  /** The newest format of definitions that the member can check. Default: 1. */
  readonly definitionVersion?: number;
  /** Absent unless the member's catalog is close to a memory limit. */
  readonly freeSpace?: FreeSpace;
}

export interface ImportRecord {
  /** Failover tries imports in ascending order. */
  readonly order: number;
}

export function isAgentRecord(node: NodeRecord | null): boolean {
  return node !== null && node.isAgentless !== true;
}

export function shortReason(reason: string): string {
  const line = reason
    .slice(0, 4 * MAX_REASON_LENGTH)
    .replace(/[\s\p{Cc}]+/gu, " ")
    .trim();
  return line.length > MAX_REASON_LENGTH ? `${line.slice(0, MAX_REASON_LENGTH - 3)}...` : line;
}

export function decodeBeat(text: string): CheckResult {
  return readResult(fieldsOf(text));
}

export function decodeHealth(text: string): Health {
  const fields = fieldsOf(text);
  return {
    checks: fields.list("checks", MAX_CHECKS, readStatus),
    changesMs: fields.list("changesMs", MAX_MAP_ENTRIES, (time, path) => {
      if (typeof time !== "number") throw invalid(`${path} must be a number`);
      return time;
    }),
    heldUntilMs: fields.time("heldUntilMs", 0),
  };
}

export function decodeNode(text: string): NodeRecord {
  const fields = fieldsOf(text);
  const external = fields.get("external") && new Fields(fields.get("external"), "external");
  return {
    address: fields.text("address"),
    metadata: fields.textMap("metadata"),
    // An imported record includes the node's registered checks.
    checks: fields.list("checks", 2 * MAX_CHECKS, readNodeStatus),
    ...unlessZero({
      isAgentless: fields.flag("isAgentless"),
      isRetained: fields.flag("isRetained"),
      hasLeft: fields.flag("hasLeft"),
    }),
    ...(external instanceof Fields
      ? { external: { id: external.text("id", ""), addresses: external.textMap("addresses") } }
      : {}),
  };
}

export function decodeRetainedNode(text: string): RetainedNode {
  const fields = fieldsOf(text);
  return {
    address: fields.text("address"),
    metadata: fields.textMap("metadata"),
    failedAtMs: fields.time("failedAtMs", 0),
  };
}

export function decodeChecker(text: string): CheckerRecord {
  const fields = fieldsOf(text);
  const space = fields.get("freeSpace");
  return {
    ...(isObject(space) &&
      Object.values(space).every(Number.isFinite) && { freeSpace: space as FreeSpace }),
    name: fields.text("name"),
    canProbe: fields.flag("canProbe"),
    definitionVersion: fields.integer("definitionVersion", 1, Number.MAX_SAFE_INTEGER, 1),
    prefix: fields.text("prefix"),
    readPrefixes: fields.list("readPrefixes", MAX_MAP_ENTRIES, (one, path) => checkText(path, one)),
    datacenter: fields.text("datacenter"),
  };
}

export function decodeImport(text: string): ImportRecord {
  return { order: fieldsOf(text).integer("order", 0, Number.MAX_SAFE_INTEGER, 0) };
}

function fieldsOf(text: string): Fields {
  return new Fields(JSON.parse(text), "");
}

function readResult(fields: Fields): CheckResult {
  return { state: fields.oneOf("state", HEALTH_STATES), reason: fields.text("reason", "") };
}

function readStatus(value: unknown, path: string): CheckStatus {
  const fields = new Fields(value, path);
  return { id: fields.text("id"), ...readResult(fields), sinceMs: fields.time("sinceMs", 0) };
}

function readNodeStatus(value: unknown, path: string): NodeCheckStatus {
  const fields = new Fields(value, path);
  const text = (name: string): string => fields.text(name, "");
  const details = { name: text("name"), notes: text("notes"), type: text("type") };
  return { ...readStatus(value, path), ...unlessZero(details) };
}
