/** The instances and nodes that a `CatalogView` presents. They are immutable; a change replaces them. */

import { formatAddress } from "../model/address.ts";
import { type Assessment, assess, type InstanceFacts, worstState } from "../model/assessment.ts";
import type { HealthState } from "../model/check.ts";
import { type Definition, type Drain, listingOf } from "../model/definition.ts";
import type { InstanceName } from "../model/keys.ts";
import type { Listing } from "../model/listing.ts";
import type { CheckResult, CheckStatus, Health } from "../model/records.ts";

/** A decoded value with the metadata of its key. */
export interface Stored<Value> {
  readonly key: string;
  readonly value: Value;
  readonly revision: number;
  readonly createRevision: number;
  readonly lease: bigint | null;
}

/**
 * Why a definition is unreadable. Checkers unlist an instance whose definition is "invalid". They
 * leave a "newer" one alone, because a member or an agent of a later release may be checking it.
 */
export type DefinitionProblem = "invalid" | "newer";

const UNREADABLE: Record<DefinitionProblem, Pick<Instance, "state" | "reasons">> = {
  invalid: { state: "critical", reasons: ["the definition is invalid"] },
  newer: { state: "passing", reasons: ["only a later release can check this instance"] },
};

/** The keys of one instance. */
export interface InstanceKeys {
  readonly listing: (Stored<Listing> & { readonly text: string }) | null;
  /** A listing under one of the read-only prefixes. `listing` takes precedence. */
  readonly foreignListing: Stored<Listing> | null;
  readonly definition: Stored<Definition> | null;
  /** Set instead of `definition` if the key exists but cannot be decoded. */
  readonly unreadableDefinition: Stored<DefinitionProblem> | null;
  readonly health: Stored<Health> | null;
  /** The heartbeats of the checks that the definition declares. Other heartbeats are omitted. */
  readonly beats: ReadonlyMap<string, CheckResult>;
  /** A copy of the definition, which takes its place if the agent's lease expires. */
  readonly retained?: Stored<Definition> | null;
  /** The state of an imported instance's node. */
  readonly importedNode?: NodeFacts;
}

export const NO_KEYS: InstanceKeys = {
  listing: null,
  foreignListing: null,
  definition: null,
  unreadableDefinition: null,
  health: null,
  beats: new Map(),
};

export interface Instance extends InstanceName, Listing {
  readonly datacenter: string;
  /** `host:port`, or only the host if the port is 0. */
  readonly address: string;
  /** True if the listing exists, that is, if clients should send traffic to the instance. */
  readonly isListed: boolean;
  /** Draining does not affect the state. A plain listing is always passing. */
  readonly state: HealthState;
  /** One status for each of `definition.checks`, in the same order. */
  readonly checks: readonly CheckStatus[];
  /** Why the instance is drained or not passing, most important first. */
  readonly reasons: readonly string[];
  /** Null for a plain listing, and if the definition is unreadable. */
  readonly definition: Definition | null;
  /** The instance's drain, or its node's drain if the instance has none. */
  readonly drain: Drain | null;
  readonly createRevision: number;
  /** The revision of the last write to the listing, definition or health key. */
  readonly modRevision: number;
  readonly keys: InstanceKeys;
  /** Only the retained copy of the definition exists. The instance is critical and unlisted. */
  readonly hasFailedHost?: boolean;
}

/** A host that runs an agent, is registered, has checks, is drained, or is named by a local instance. */
export interface CatalogNode {
  readonly name: string;
  /**
   * The agent's address. If the node has no agent, the host of one of the node's instances. May be
   * empty.
   */
  readonly address: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly hasAgent: boolean;
  readonly state: HealthState;
  readonly checks: readonly CheckStatus[];
  readonly drain: Drain | null;
  readonly instances: readonly Instance[];
}

export type NodeFacts = Pick<InstanceFacts, "node" | "nodeDrain">;

export const NO_NODE: NodeFacts = { node: null, nodeDrain: null };

export function factsOf(
  keys: InstanceKeys,
  definition: Definition,
  node: NodeFacts,
): InstanceFacts {
  return { definition, health: keys.health?.value ?? null, beats: keys.beats, ...node };
}

/**
 * Builds an instance from its keys. Returns null if only leftover keys exist, such as a heartbeat
 * without a definition.
 */
export function buildInstance(
  name: InstanceName & { readonly datacenter: string },
  keys: InstanceKeys,
  nodeFacts: (node: string) => NodeFacts,
): Instance | null {
  const stored = keys.listing ?? keys.foreignListing;
  const owner = keys.definition ?? stored;
  if (owner === null) {
    if (!keys.retained) return null;
    const definition = { ...keys.retained, value: { ...keys.retained.value, needsAgent: true } };
    const failed = buildInstance(name, { ...keys, definition }, (node) =>
      withoutAgent(nodeFacts(node)),
    );
    return { ...failed!, hasFailedHost: true };
  }
  const definition = keys.definition?.value ?? null;
  const facts = definition && factsOf(keys, definition, nodeFacts(definition.node));
  const problem = keys.listing && keys.unreadableDefinition?.value;
  const assessment: Partial<Assessment> = facts
    ? assess(facts)
    : problem
      ? UNREADABLE[problem]
      : {};
  const { state = "passing", checks = [], reasons = [] } = assessment;
  const listing = definition === null ? stored!.value : listingOf(definition, state === "warning");
  return {
    datacenter: name.datacenter,
    service: name.service,
    id: name.id,
    address: formatAddress(listing),
    ...listing,
    isListed: (definition === null ? stored : keys.listing) !== null,
    state,
    checks,
    reasons,
    definition,
    drain: definition?.drain ?? facts?.nodeDrain ?? null,
    createRevision: owner.createRevision,
    modRevision: Math.max(owner.revision, stored?.revision ?? 0, keys.health?.revision ?? 0),
    keys,
  };
}

/** An agent that has returned does not make an instance healthy before it registers it again. */
export function withoutAgent({ node, nodeDrain }: NodeFacts): NodeFacts {
  return { node: node && { ...node, isAgentless: true }, nodeDrain };
}

/** Returns a listed instance as it appears to a client that reads only the listing key. */
export function listingOnly(instance: Instance): Instance {
  if (instance.definition === null) return instance;
  const keys = { ...instance.keys, definition: null, health: null, beats: NO_KEYS.beats };
  return buildInstance(instance, keys, () => NO_NODE)!;
}

/** Returns an instance without the names and reasons of its node's checks and drain. */
export function withoutNodeDetails(instance: Instance, { node, nodeDrain }: NodeFacts): Instance {
  const state = worstState(node?.checks ?? []);
  if (state === "passing" && nodeDrain === null) return instance;
  const checks = [{ id: "hidden", state, reason: "", sinceMs: 0 }];
  return buildInstance(instance, instance.keys, () => ({
    node: node && { ...node, checks },
    nodeDrain: nodeDrain && { reason: "", sinceMs: 0 },
  }))!;
}

/** Whether a checker must unlist the instance because no release can run its checks. */
export function hasInvalidDefinition({ keys }: Pick<Instance, "keys">): boolean {
  return keys.listing !== null && keys.unreadableDefinition?.value === "invalid";
}
