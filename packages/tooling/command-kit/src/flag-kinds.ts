/** Helpers for declaring command flags. */

import type { FlagSpec } from "./flags.ts";

export function bool(name: string, usage: string, defaultValue = false): FlagSpec {
  return { name, type: "bool", defaultValue, usage };
}

export function text(name: string, usage: string, defaultValue = ""): FlagSpec {
  return { name, type: "string", defaultValue, usage };
}

export function int(name: string, usage: string, defaultValue = 0n): FlagSpec {
  return { name, type: "int", defaultValue, usage };
}

export function uint(name: string, usage: string, defaultValue = 0n): FlagSpec {
  return { name, type: "uint", defaultValue, usage };
}

export function duration(name: string, usage: string, defaultMs = 0): FlagSpec {
  return { name, type: "duration", defaultValue: BigInt(defaultMs) * 1_000_000n, usage };
}

/** A flag that takes comma-separated values and may be repeated. */
export function list(name: string, usage: string, defaultValue: readonly string[] = []): FlagSpec {
  return { name, type: "list", defaultValue, usage };
}
