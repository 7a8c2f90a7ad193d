/**
 * The simple tokens that this member shares with others, by digest (--auth-token-sharing).
 * docs/spec/peer-protocol.md 8.10 has the format of a table. Sharing never revives a token:
 *
 * - A token is added only if this member hands it to a client or finds it in a table. Applying a
 *   login is not enough, because replaying the log assigns expired tokens again.
 * - A table is valid only in one cluster at one auth revision. A change of users or roles raises it.
 * - A logout does not raise the auth revision. It leaves a tombstone, which is not shared, and which
 *   lasts as long as any table lists the token.
 * - Only a use extends a token, and only before it expires. The times in a table count from before
 *   it was built, so exchanging tables adds no time.
 */

import type { Clock } from "@kvorum/base";
import { MAX_SHARED_NAME_LENGTH, MAX_SHARED_TOKENS } from "./limits.ts";

/** Building and merging a table yield after each line. */
const TOKENS_PER_LINE = 256;
/** A smaller difference between the two clocks is treated as jitter. */
const MIN_SUSPENSION_MS = 100;

type Row = readonly [digest: string, username: string, remainingMs: number];

export interface SharedTokensOptions {
  readonly clusterId: bigint;
  readonly auth: { readonly isEnabled: boolean; readonly revision: number };
  readonly ttlMs: number;
  readonly clock: Clock;
  readonly digestOf: (token: string) => string;
}

export class SharedTokens {
  readonly #options: SharedTokensOptions;
  /** A tombstone has no `username`. */
  readonly #tokens = new Map<string, { readonly username?: string; endMs: number }>();
  #wallOffsetMs = Number.POSITIVE_INFINITY;
  #suspendedMs = 0;

  constructor(options: SharedTokensOptions) {
    this.#options = options;
  }

  /** Includes expired tokens that have not been evicted yet. */
  get size(): number {
    return this.#tokens.size;
  }

  /** Monotonic time, plus the time for which the host was suspended, which only the wall clock shows. */
  nowMs(): number {
    const { clock } = this.#options;
    const monotonicMs = clock.monotonicMs();
    const offsetMs = clock.wallMs() - monotonicMs;
    const jumpMs = offsetMs - this.#wallOffsetMs;
    if (jumpMs >= MIN_SUSPENSION_MS) this.#suspendedMs += jumpMs;
    this.#wallOffsetMs = offsetMs;
    return monotonicMs + this.#suspendedMs;
  }

  /** Adds a token that a client receives now, for a password that is correct at this auth revision. */
  handOut(token: string, username: string): void {
    const { digestOf, ttlMs } = this.#options;
    this.#add(digestOf(token), username, this.nowMs() + ttlMs);
  }

  /** Returns the token's user and extends its TTL. Returns undefined if it is unknown or expired. */
  use(token: string): string | undefined {
    const state = this.#tokens.get(this.#options.digestOf(token));
    const nowMs = this.nowMs();
    if (state?.username === undefined || nowMs >= state.endMs) return undefined;
    state.endMs = nowMs + this.#options.ttlMs;
    return state.username;
  }

  drop(token: string): void {
    const { digestOf, ttlMs } = this.#options;
    if (this.#tokens.size >= MAX_SHARED_TOKENS) this.#evictIdlest();
    this.#tokens.set(digestOf(token), { endMs: this.nowMs() + ttlMs });
  }

  dropUser(username: string): void {
    for (const [digest, state] of this.#tokens) {
      if (state.username === username) this.#tokens.delete(digest);
    }
  }

  dropAll(): void {
    this.#tokens.clear();
  }

  /** Builds a table, and evicts expired tokens. Returns an empty string if the auth revision changes. */
  *buildTable(): Generator<void, string> {
    const header = this.#header();
    const lines = [header];
    const digests = [...this.#tokens.keys()];
    for (let start = 0; start < digests.length; start += TOKENS_PER_LINE) {
      const nowMs = this.nowMs();
      const rows: Row[] = [];
      for (const digest of digests.slice(start, start + TOKENS_PER_LINE)) {
        const state = this.#tokens.get(digest);
        if (state === undefined || nowMs >= state.endMs) this.#tokens.delete(digest);
        else if (state.username !== undefined)
          rows.push([digest, state.username, Math.floor(state.endMs - nowMs)]);
      }
      lines.push(JSON.stringify(rows));
      yield;
      if (header !== this.#header()) return "";
    }
    return lines.join("\n");
  }

  /**
   * Adds the tokens of a table. Stops and returns false if it is malformed, or is not for the current
   * auth revision. A revocation also drops the tokens that were added until then.
   * @param sinceMs - a value of `nowMs()` from before the table was built.
   */
  *merge(table: string, sinceMs: number): Generator<void, boolean> {
    const [header, ...lines] = table.split(
      "\n",
      1 + Math.ceil(MAX_SHARED_TOKENS / TOKENS_PER_LINE),
    );
    for (const line of lines) {
      const rows = header === this.#header() ? parseRows(line) : null;
      if (rows === null) return false;
      for (const [digest, username, remainingMs] of rows)
        this.#add(digest, username, sinceMs + Math.min(remainingMs, this.#options.ttlMs));
      yield;
    }
    return header === this.#header();
  }

  #header(): string {
    const { clusterId, auth } = this.#options;
    return `tokens/1 ${clusterId.toString(16)} ${auth.revision} ${auth.isEnabled}`;
  }

  #add(digest: string, username: string, endMs: number): void {
    const known = this.#tokens.get(digest);
    if (known !== undefined) known.endMs = Math.max(known.endMs, endMs);
    else if (username.length <= MAX_SHARED_NAME_LENGTH) {
      if (this.#tokens.size >= MAX_SHARED_TOKENS) this.#evictIdlest();
      this.#tokens.set(digest, { username, endMs });
    }
  }

  #evictIdlest(): void {
    let count = MAX_SHARED_TOKENS / 4;
    const ends = Float64Array.from(this.#tokens.values(), ({ endMs }) => endMs).sort();
    const limitMs = ends[count - 1]!;
    for (const [digest, { endMs }] of this.#tokens) {
      if (endMs <= limitMs && count-- > 0) this.#tokens.delete(digest);
    }
  }
}

function parseRows(line: string): Row[] | null {
  try {
    const rows: unknown = JSON.parse(line);
    return Array.isArray(rows) && rows.length <= TOKENS_PER_LINE && rows.every(isRow) ? rows : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

function isRow(row: unknown): row is Row {
  return (
    Array.isArray(row) &&
    typeof row[0] === "string" &&
    typeof row[1] === "string" &&
    Number.isInteger(row[2])
  );
}
