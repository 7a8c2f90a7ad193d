/**
 * The gates of --feature-gates: their names, stages and defaults, and how per-stage switches
 * combine with per-gate ones. docs/spec/etcd-command.md 5.
 */

import { parseBool, ValueError } from "@kvorum/base";

interface Gate {
  readonly stage: "ALPHA" | "BETA";
  readonly enabled: boolean;
  /** The description in --help and the manual. */
  readonly help: string;
}

export const featureGates = {
  CompactHashCheck: {
    stage: "ALPHA",
    enabled: false,
    help: "The leader compares the members' hashes of each compacted revision, every --compact-hash-check-time, and raises CORRUPT if they differ.",
  },
  FastLeaseKeepAlive: {
    stage: "BETA",
    enabled: true,
    help: "Accepted for compatibility; has no effect.",
  },
  InitialCorruptCheck: {
    stage: "ALPHA",
    enabled: false,
    help: "At startup, also compare the hash of all stored records with the peers', and wait for it for up to the request timeout.",
  },
  LeaseCheckpoint: {
    stage: "ALPHA",
    enabled: false,
    help: "Write the remaining TTL of long leases to the log every five minutes, so that a new leader does not restart it.",
  },
  LeaseCheckpointPersist: {
    stage: "ALPHA",
    enabled: false,
    help: "Store lease checkpoints even if the cluster version is below 3.6. Requires LeaseCheckpoint.",
  },
  NonBlockingDefrag: {
    stage: "BETA",
    enabled: true,
    help: "Accepted for compatibility with etcd 3.8; has no effect.",
  },
  PriorityRequest: {
    stage: "ALPHA",
    enabled: false,
    help: "Accept lease revocations while other writes are rejected because of overload.",
  },
  SetMemberLocalAddr: {
    stage: "ALPHA",
    enabled: false,
    help: "Connect to peers from the IP address in --initial-advertise-peer-urls, if the host has it.",
  },
  StopGRPCServiceOnDefrag: {
    stage: "ALPHA",
    enabled: false,
    help: "Report NOT_SERVING to gRPC health checks during defragmentation.",
  },
  TxnModeWriteWithSharedBuffer: {
    stage: "BETA",
    enabled: true,
    help: "Accepted for compatibility; has no effect.",
  },
} as const satisfies { readonly [name: string]: Gate };

export type FeatureGate = keyof typeof featureGates;

/**
 * Gates that do not apply to this implementation, each with the reason. Setting such a gate only
 * logs a warning.
 */
export const gatesWithoutEffect: { readonly [Name in FeatureGate]?: string } = {
  FastLeaseKeepAlive: "a renewal waits only for a committed revocation of its lease",
  NonBlockingDefrag: "a member always keeps serving during a defragmentation",
  TxnModeWriteWithSharedBuffer: "transactions do not use a shared buffer",
};

export type FeatureGates = { readonly [Name in FeatureGate]: boolean };

/** The user's settings, by gate name or stage name (`AllAlpha`, `AllBeta`). */
export type GateSwitches = { readonly [name: string]: boolean };

/**
 * Parses `A=true,B=false`.
 * @throws ValueError
 */
export function parseGateSwitches(text: string): GateSwitches {
  const switches: { [name: string]: boolean } = {};
  for (const part of text.split(",")) {
    if (part === "") continue;
    const equals = part.indexOf("=");
    const name = (equals < 0 ? part : part.slice(0, equals)).trim();
    if (equals < 0) throw new ValueError(`missing bool value for ${name}`);
    const word = part.slice(equals + 1).trim();
    const value = switchValue(name, word);
    if (name !== "AllAlpha" && name !== "AllBeta" && !Object.hasOwn(featureGates, name)) {
      throw new ValueError(`unrecognized feature gate: ${name}`);
    }
    switches[name] = value;
  }
  return switches;
}

function switchValue(name: string, word: string): boolean {
  try {
    return parseBool(word);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new ValueError(`invalid value of ${name}=${word}, err: ${error.message}`);
  }
}

/**
 * Resolves the value of each gate. A switch for the gate itself takes precedence over a switch for
 * its stage, which takes precedence over the default.
 */
export function resolveGates(switches: GateSwitches): FeatureGates {
  const resolved: { [name: string]: boolean } = {};
  for (const [name, gate] of Object.entries(featureGates)) {
    const stageSwitch = switches[gate.stage === "ALPHA" ? "AllAlpha" : "AllBeta"];
    // A stage switch overrides the default of every gate in that stage.
    const byStage = stageSwitch === undefined ? gate.enabled : stageSwitch;
    resolved[name] = switches[name] ?? byStage;
  }
  return resolved as FeatureGates;
}

/** Returns the reason why the combination of gates is invalid, or null. */
export function gateRejection(gates: FeatureGates): string | null {
  return gates.LeaseCheckpointPersist && !gates.LeaseCheckpoint
    ? "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint"
    : null;
}
