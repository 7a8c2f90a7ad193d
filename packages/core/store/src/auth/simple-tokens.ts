/**
 * Simple tokens: sixteen random letters chosen by the proposer, a dot, and a log index
 * (docs/spec/apply.md 5.6). Tokens are assigned during apply, so every member has them, but only in
 * memory. A restart or a snapshot from the leader drops them, unless they are shared (shared-tokens.ts).
 *
 * A token expires after the TTL, which each use extends. Expiry uses this member's monotonic clock,
 * so members may disagree about old tokens. Callers pass in the time; nothing here is replicated.
 *
 * Invariant: the map is ordered by expiry, because all tokens have the same TTL and an extended
 * token moves to the back. Expired tokens can therefore be evicted from the front.
 */

import { MAX_SIMPLE_TOKENS, TOKEN_EXTENSION_GRAIN_MS } from "./limits.ts";
import type { SharedTokens } from "./shared-tokens.ts";

interface TokenState {
  readonly username: string;
  endMs: number;
}

export class SimpleTokens {
  /** Null without --auth-token-sharing. It receives every extension and revocation. */
  shared: SharedTokens | null = null;
  readonly #ttlMs: number;
  readonly #tokens = new Map<string, TokenState>();

  /** @param options.ttlMs - idle TTL, in milliseconds. */
  constructor(options: { ttlMs: number }) {
    this.#ttlMs = options.ttlMs;
  }

  /** Number of tokens in memory, including expired tokens not yet evicted. */
  get size(): number {
    return this.#tokens.size;
  }

  assign(token: string, username: string, nowMs: number): void {
    this.evictExpired(nowMs);
    if (this.#tokens.size >= MAX_SIMPLE_TOKENS) {
      const { value } = this.#tokens.keys().next();
      if (value !== undefined) this.#tokens.delete(value);
    }
    this.#tokens.delete(token);
    this.#tokens.set(token, { username, endMs: nowMs + this.#ttlMs });
  }

  /** Whether the token was assigned and has not been evicted. It may have expired. */
  isKnown(token: string): boolean {
    return this.#tokens.has(token);
  }

  /**
   * Returns the token's user and extends its TTL. Returns undefined if the token is unknown or
   * expired.
   */
  use(token: string, nowMs: number): string | undefined {
    const state = this.#tokens.get(token);
    if (state === undefined || nowMs >= state.endMs) {
      this.#tokens.delete(token);
      const username = this.shared?.use(token);
      if (username !== undefined) this.assign(token, username, nowMs);
      return username;
    }
    const endMs = nowMs + this.#ttlMs;
    if (endMs - state.endMs >= TOKEN_EXTENSION_GRAIN_MS) {
      state.endMs = endMs;
      this.#tokens.delete(token);
      this.#tokens.set(token, state);
      this.shared?.use(token);
    }
    return state.username;
  }

  /** Invalidates a token after a logout. */
  drop(token: string): void {
    this.shared?.drop(token);
    this.#tokens.delete(token);
  }

  /** Invalidates a user's tokens after a password change or user deletion. */
  dropUser(username: string): void {
    this.shared?.dropUser(username);
    for (const [token, state] of this.#tokens) {
      if (state.username === username) this.#tokens.delete(token);
    }
  }

  dropAll(): void {
    this.#tokens.clear();
    this.shared?.dropAll();
  }

  /** Evicts expired tokens, in time proportional to their number. */
  evictExpired(nowMs: number): void {
    for (const [token, { endMs }] of this.#tokens) {
      if (endMs > nowMs) return;
      this.#tokens.delete(token);
    }
  }
}

/**
 * Returns the log index in a simple token, or null if `token` is not a simple token. A member must
 * have applied the entry at that index before it validates the token.
 */
export function tokenIndex(token: string): number | null {
  const dot = token.indexOf(".");
  const digits = token.slice(dot + 1);
  if (dot < 0 || !/^[0-9]{1,20}$/.test(digits)) return null;
  return Number(digits);
}
