/** The permissions of a caller, for requests that the member checks itself. */

import {
  accessOf,
  type Calls,
  type Interval,
  ofPrefix,
  partsWithin,
  permittedIntervals,
  someCovers,
} from "@kvorum/feature-kit";
import type { Session } from "../sessions/session.ts";
import { KV_PREFIX } from "./entry.ts";

export class KvAccess {
  /** Empty while auth is off. */
  readonly user: string;
  /** Null if the caller may do everything. */
  readonly #permitted: Record<"read" | "write", readonly Interval[]> | null;

  private constructor(access: Awaited<ReturnType<typeof accessOf>>) {
    this.user = access?.user ?? "";
    this.#permitted =
      access === null || access.isRoot
        ? null
        : { read: permittedIntervals(access, "read"), write: permittedIntervals(access, "write") };
  }

  /** @throws Problem if auth is on and the caller has no credentials. */
  static async of(calls: Calls): Promise<KvAccess> {
    return new KvAccess(await accessOf(calls));
  }

  permits(kind: "read" | "write", keys: Interval): boolean {
    return this.#permitted === null || someCovers(this.#permitted[kind], keys);
  }

  /** A session is of use only to a caller that may write at least one Consul key. */
  get mayHaveSessions(): boolean {
    return (
      this.#permitted === null || partsWithin(this.#permitted.write, ofPrefix(KV_PREFIX)).length > 0
    );
  }

  get isUnrestricted(): boolean {
    return this.#permitted === null;
  }

  /** A session that was created while auth was off has no owner, and stays usable. */
  owns({ owner }: Pick<Session, "owner">): boolean {
    return (
      this.#permitted === null || owner === this.user || (owner === "" && this.mayHaveSessions)
    );
  }
}

/**
 * Returns calls that skip etcd's permission checks, but that the audit log and the rate limits
 * still attribute to the caller. Check the request with `KvAccess` first.
 */
export function preauthorized(calls: Calls): Calls {
  const { identity } = calls.caller;
  return typeof identity === "object"
    ? calls.withIdentity({ ...identity, isPreauthorized: true })
    : calls;
}
