/** The permissions of a caller, for requests that the member checks itself. */

import { compareBytes } from "@kvorum/base";
import {
  accessOf,
  type Calls,
  type Interval,
  intersect,
  ofPrefix,
  ofRequest,
  union,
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
    const of = (kind: "read" | "write") =>
      union(access!.permissions.filter((one) => one[kind]).map(ofRequest));
    this.#permitted =
      access === null || access.isRoot ? null : { read: of("read"), write: of("write") };
  }

  /** @throws Problem if auth is on and the caller has no credentials. */
  static async of(calls: Calls): Promise<KvAccess> {
    return new KvAccess(await accessOf(calls));
  }

  permits(kind: "read" | "write", { start, end }: Interval): boolean {
    const covers = (one: Interval): boolean =>
      compareBytes(one.start, start) <= 0 &&
      (one.end === null || (end !== null && compareBytes(end, one.end) <= 0));
    return this.#permitted?.[kind].some(covers) ?? true;
  }

  /** A session is of use only to a caller that may write at least one Consul key. */
  get mayHaveSessions(): boolean {
    return this.#permitted?.write.some((one) => intersect(one, ofPrefix(KV_PREFIX))) ?? true;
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
