/**
 * Tracks the keys that a view holds, and bounds their memory. The unit of admission is the owner of
 * a key, such as an instance or a node, because a partially loaded instance would be misread. For
 * example, a listing without its definition appears to be healthy.
 *
 * Each owner belongs to a scope, such as its service. A scope that reaches its limit admits no new
 * owners until the next load. Its existing owners may still change, so that their health checks keep
 * working, but an owner that takes the scope above twice the limit is evicted. The same rules apply
 * to all services together.
 */

import { assertFeature } from "@kvorum/base";
import { type FreeSpace, spaceKey, TOTAL_SPACE } from "../model/free-space.ts";
import { NODE_CHECKS, type ParsedKey } from "../model/keys.ts";
import { MAX_VALUE_BYTES } from "../model/limits.ts";

export interface MemoryLimits {
  /** The limit of one scope, such as a service, unless one of the next two limits applies. */
  readonly scopeBytes: number;
  /** The limit of all services together. */
  readonly totalBytes: number;
  /** The limit of all nodes, of all checkers and of all imports. */
  readonly folderBytes: number;
  /** A new heartbeat key is skipped if its instance already has this many keys. */
  readonly instanceKeys: number;
}

export interface KeyOwner {
  readonly owner: string;
  /** The scopes that the key is charged to, narrowest first. */
  readonly scopes: readonly [string, ...string[]];
  /** Whether the key is subject to `instanceKeys`. */
  readonly isBeat?: boolean;
}

/** Estimates of the heap that a decoded key needs. */
const KEY_OVERHEAD_BYTES = 1536;
const JSON_ELEMENT_BYTES = 32;
const BYTES_PER_CHARACTER = 2;
const [COMMA, BRACKET, BRACE] = [0x2c, 0x5b, 0x7b];

/** The scope that contains all services. Other scope names are never empty. */
const ALL_SERVICES = "";

/** A scope with less space than this, or than a quarter of its limit, is reported by `freeSpace()`. */
const LOW_SPACE_BYTES = 2 ** 20;

export class KeyBudget {
  readonly #limits: MemoryLimits;
  readonly #keys = new Map<string, { readonly revision: number; readonly bytes: number }>();
  readonly #keysByOwner = new Map<string, Set<string>>();
  readonly #bytesByScope = new Map<string, number>();
  /** The scopes that admit no new owners. */
  readonly #full = new Set<string>();
  /** The scopes in which a key has been skipped or evicted since the last load started. */
  readonly #incomplete = new Set<string>();
  /** The scopes that are close to their limit. */
  readonly #low = new Set<string>();
  #needsReload = false;

  constructor(limits: MemoryLimits) {
    this.#limits = limits;
  }

  get isIncomplete(): boolean {
    return this.#incomplete.size > 0;
  }

  /** True if a key was deleted from an incomplete scope, so that skipped keys may now fit. */
  get needsReload(): boolean {
    return this.#needsReload;
  }

  keys(): string[] {
    return [...this.#keys.keys()];
  }

  revisionOf(key: string): number | undefined {
    return this.#keys.get(key)?.revision;
  }

  /** Returns the estimated size of a key, or 0 if it has not been admitted. */
  bytesOf(key: string): number {
    return this.#keys.get(key)?.bytes ?? 0;
  }

  /** Returns the scopes that use more than `share` of their limit, each with the excess in bytes. */
  excess(share: number): Map<string, number> {
    const excess = new Map<string, number>();
    for (const [scope, bytes] of this.#bytesByScope) {
      const excessBytes = bytes - share * this.#limitOf(scope);
      if (excessBytes > 0) excess.set(scope, excessBytes);
    }
    return excess;
  }

  /** Returns the bytes that new instances may use, for the local services that are close to a limit. */
  freeSpace(): FreeSpace {
    const scopes = [...this.#low, ...this.#full].filter(
      (scope) => scope === ALL_SERVICES || scope.startsWith("/"),
    );
    return Object.fromEntries(
      scopes.map((scope) => [
        scope === ALL_SERVICES ? TOTAL_SPACE : spaceKey(scope.slice(1)),
        this.#full.has(scope)
          ? 0
          : Math.max(0, this.#limitOf(scope) - (this.#bytesByScope.get(scope) ?? 0)),
      ]),
    );
  }

  startLoad(): void {
    this.#full.clear();
    this.#incomplete.clear();
    this.#needsReload = false;
  }

  /**
   * Records a write. If the key does not fit, records nothing and returns the keys that the caller
   * must evict, which may be none. Otherwise returns null.
   */
  admit(
    key: string,
    { owner, scopes, isBeat }: KeyOwner,
    bytes: number,
    revision: number,
  ): string[] | null {
    const held = this.#keysByOwner.get(owner);
    const previous = this.#keys.get(key);
    const isNewBeat = isBeat === true && previous === undefined;
    if (isNewBeat && (held?.size ?? 0) >= this.#limits.instanceKeys) {
      this.#incomplete.add(scopes[0]);
      return [];
    }
    const addedBytes = bytes - (previous?.bytes ?? 0);
    const exceeded = scopes.find((scope) => {
      const limit = this.#limitOf(scope);
      const wanted = (this.#bytesByScope.get(scope) ?? 0) + addedBytes;
      return held === undefined ? this.#full.has(scope) || wanted > limit : wanted > 2 * limit;
    });
    if (exceeded !== undefined) {
      this.#full.add(exceeded);
      this.#incomplete.add(exceeded);
      return [...(held ?? [])];
    }
    this.#keys.set(key, { revision, bytes });
    this.#keysByOwner.set(owner, (held ?? new Set<string>()).add(key));
    this.#charge(scopes, addedBytes);
    return null;
  }

  /** Records that a key was deleted from the store, whether or not it was admitted. */
  noteDeletion({ scopes }: KeyOwner): void {
    this.#needsReload ||= scopes.some((scope) => this.#incomplete.has(scope));
  }

  /** @param key - must have been admitted. */
  release(key: string, { owner, scopes }: KeyOwner): void {
    const held = this.#keysByOwner.get(owner);
    assertFeature(held?.has(key) === true, "the catalog released a key that it does not hold");
    this.#charge(scopes, -this.#keys.get(key)!.bytes);
    this.#keys.delete(key);
    held.delete(key);
    if (held.size === 0) this.#keysByOwner.delete(owner);
    // Each owner has one scope besides ALL_SERVICES.
    assertFeature(
      this.#bytesByScope.size <= this.#keysByOwner.size + 1,
      "the catalog counts memory for keys that it does not hold",
    );
  }

  #limitOf(scope: string): number {
    const { scopeBytes, totalBytes, folderBytes } = this.#limits;
    if (scope === ALL_SERVICES) return totalBytes;
    return FOLDER_SCOPES.has(scope) ? folderBytes : scopeBytes;
  }

  #charge(scopes: readonly string[], bytes: number): void {
    for (const scope of scopes) {
      const sum = (this.#bytesByScope.get(scope) ?? 0) + bytes;
      assertFeature(sum >= 0, "the catalog released more memory than it counted");
      if (sum === 0) this.#bytesByScope.delete(scope);
      else this.#bytesByScope.set(scope, sum);
      const limit = this.#limitOf(scope);
      if (limit - sum < Math.min(LOW_SPACE_BYTES, limit / 4)) this.#low.add(scope);
      else this.#low.delete(scope);
    }
  }
}

const FOLDERS = {
  node: "nodes",
  nodeDrain: "nodes",
  retainedNode: "nodes",
  checker: "checkers",
  import: "imports",
  importLive: "imports",
} as const;
const FOLDER_SCOPES: ReadonlySet<string> = new Set(Object.values(FOLDERS));

/** Nodes, checkers and imports are exempt from the total, so that services cannot displace them. */
export function ownerOf(key: ParsedKey): KeyOwner {
  if (!("service" in key))
    return { owner: `${FOLDERS[key.kind]}:${key.name}`, scopes: [FOLDERS[key.kind]] };
  if (key.service === NODE_CHECKS)
    return { owner: `node checks:${key.id}`, scopes: [FOLDERS.node], isBeat: key.kind === "beat" };
  const scope = `${key.kind === "remote" ? key.datacenter : ""}/${key.service}`;
  return {
    owner: `${scope}/${key.id}`,
    scopes: [scope, ALL_SERVICES],
    isBeat: key.kind === "beat",
  };
}

/** Counts JSON elements as well as bytes, because `[{},{},…]` takes far more memory than text. */
export function estimateBytes(key: string, value: Uint8Array): number {
  let bytes = KEY_OVERHEAD_BYTES + BYTES_PER_CHARACTER * key.length;
  if (value.length > MAX_VALUE_BYTES) return bytes;
  for (const byte of value)
    if (byte === COMMA || byte === BRACKET || byte === BRACE) bytes += JSON_ELEMENT_BYTES;
  return bytes + BYTES_PER_CHARACTER * value.length;
}
