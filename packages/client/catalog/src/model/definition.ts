/** The definition of an instance, as declared by its owner. */

import { utf8ToBytes } from "@kvorum/base";
import { checkAddress, formatAddress, rejectWildcard } from "./address.ts";
import { type Check, type CheckInput, isAgentCheck, parseCheck } from "./check.ts";
import { checkNodeName, checkText, Fields, invalid, isObject, unlessZero } from "./fields.ts";
import {
  DEFAULT_DEREGISTER_AFTER_MS,
  MAX_CHECKS,
  MAX_INTERVAL_MS,
  MAX_TAGS,
  MAX_VALUE_BYTES,
  MAX_WEIGHT,
} from "./limits.ts";
import { encodeListing, type Listing } from "./listing.ts";

/** Marks an instance or a node as taken out of service on purpose. */
export interface Drain {
  readonly reason: string;
  readonly sinceMs: number;
}

export interface Definition {
  /** `host:port`, or only a host. */
  readonly address: string;
  readonly weight: number;
  /** The weight while the instance is in the warning state. Defaults to `weight`. */
  readonly warningWeight: number;
  readonly tags: readonly string[];
  readonly metadata: Readonly<Record<string, string>>;
  /** Empty if the instance names no node. */
  readonly node: string;
  readonly checks: readonly Check[];
  /**
   * How long the instance may stay critical before its definition is deleted. Applies only to
   * definitions without a lease. 0 disables the deletion.
   */
  readonly deregisterAfterMs: number;
  /** True if the checks are run by the node's agent instead of by the members. */
  readonly isCheckedByAgent: boolean;
  /** The instance is critical while its node has no running agent. */
  readonly needsAgent?: boolean;
  /** Turns off flap damping. */
  readonly ignoresFlapping?: boolean;
  readonly drain: Drain | null;
  /** Identifies the registration or the agent's installation that holds the lease. */
  readonly owner?: string;
  /**
   * Opaque data that the catalog stores but does not interpret, such as unused fields of a Consul
   * registration.
   */
  readonly extra: Readonly<Record<string, unknown>>;
}

export type DefinitionInput = Pick<Definition, "address"> &
  Partial<Omit<Definition, "checks" | "drain" | "isCheckedByAgent" | "owner">> & {
    readonly checks?: readonly CheckInput[];
  };

/**
 * Validates user input and fills in the defaults.
 *
 * @throws CatalogError for an invalid or unknown field.
 */
export function parseDefinition(input: unknown, isCheckedByAgent = false): Definition {
  const fields = new Fields(input, "");
  const definition = { ...readFields(fields, true, isCheckedByAgent), drain: null };
  fields.rejectUnknown();
  rejectWildcard("address", definition.address);
  rejectLargeIntegers(definition.extra);
  return definition;
}

/** Members of every release read and rewrite a definition with `JSON.parse()`, which rounds them. */
function rejectLargeIntegers(extra: object): void {
  const values = new Set<unknown>([extra]);
  for (const value of values) {
    if (typeof value === "bigint" || (Number.isInteger(value) && !Number.isSafeInteger(value)))
      throw invalid("extra cannot hold a bigint or an integer beyond 2^53 exactly; use a string");
    if (typeof value === "object") for (const one of Object.values(value ?? {})) values.add(one);
  }
}

/**
 * The newest format of stored definitions. Their `version` field defaults to 1. A release must write
 * a higher version into any definition that earlier releases cannot decode, such as one with a new
 * type of check. Otherwise members of those releases would unlist the instance as invalid.
 */
export const DEFINITION_VERSION = 3;

/** Returns the oldest format that can represent the definition. */
export function versionOf({ checks, needsAgent, node }: Definition): number {
  if (node.includes("/")) return 3;
  const needsVersion2 = (check: Check): boolean => {
    if (check.type === "ttl") return check.ttlSeconds > MAX_INTERVAL_MS / 1000;
    if (check.type !== "http") return check.type === "static";
    return !["GET", "HEAD"].includes(check.method) || Boolean(check.body ?? check.hasSecrets);
  };
  return needsAgent === true || checks.some(needsVersion2) ? 2 : 1;
}

export function encodeDefinition(definition: Definition): string {
  const version = versionOf(definition);
  return JSON.stringify(version === 1 ? definition : { version, ...definition });
}

/** A stored definition was written by a later release. */
export class NewerDefinitionError extends Error {}

export function decodeDefinition(text: string): Definition {
  const fields = new Fields(JSON.parse(text), "");
  const version = fields.integer("version", 1, Number.MAX_SAFE_INTEGER, 1);
  if (version > DEFINITION_VERSION)
    throw new NewerDefinitionError(
      `the definition has version ${version}; upgrade Kvorum to read it`,
    );
  const drain = fields.get("drain");
  const definition = {
    ...readFields(fields, false, fields.flag("isCheckedByAgent")),
    drain: drain === undefined ? null : readDrain(drain),
    ...unlessZero({ owner: fields.text("owner", "") }),
  };
  // Reject a definition whose listing would be too large to read back, because the checker would
  // rewrite that listing forever.
  const longest = encodeListing({ ...listingOf(definition), weight: MAX_WEIGHT });
  if (utf8ToBytes(longest).length > MAX_VALUE_BYTES)
    throw invalid(`the listing would be larger than ${MAX_VALUE_BYTES} bytes`);
  return definition;
}

function readFields(fields: Fields, isStrict: boolean, isCheckedByAgent: boolean) {
  const address = formatAddress(checkAddress("address", fields.text("address")));
  const weight = fields.integer("weight", 0, MAX_WEIGHT, 1);
  const node = fields.text("node", "");
  const context = { address, ids: new Set<string>(), isStrict };
  const checks = fields.list("checks", MAX_CHECKS, (one, path) => parseCheck(one, path, context));
  const agentCheck = checks.find(isAgentCheck);
  if (agentCheck !== undefined && !isCheckedByAgent)
    throw fields.error("checks", `of type ${agentCheck.type} are run only by kvorum agent`);
  const extra = fields.get("extra") ?? {};
  if (!isObject(extra)) throw fields.error("extra", "must be an object");
  return {
    address,
    weight,
    warningWeight: fields.integer("warningWeight", 0, MAX_WEIGHT, weight),
    tags: fields.list("tags", MAX_TAGS, (tag, path) => checkText(path, tag)),
    metadata: fields.textMap("metadata"),
    node: node === "" ? "" : checkNodeName("node", node),
    checks,
    deregisterAfterMs: fields.time("deregisterAfterMs", DEFAULT_DEREGISTER_AFTER_MS),
    isCheckedByAgent,
    extra,
    ...unlessZero({
      needsAgent: fields.flag("needsAgent"),
      ignoresFlapping: fields.flag("ignoresFlapping"),
    }),
  };
}

export function readDrain(value: unknown): Drain {
  const fields = new Fields(value, "drain");
  return { reason: fields.text("reason", ""), sinceMs: fields.time("sinceMs", 0) };
}

export function listingOf(definition: Definition, isWarning = false): Listing {
  const { address, tags, metadata, node } = definition;
  const weight = isWarning ? definition.warningWeight : definition.weight;
  return { ...checkAddress("address", address), weight, tags, metadata, node };
}
