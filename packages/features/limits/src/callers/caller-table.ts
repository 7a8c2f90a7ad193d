/** The callers of this member, in bounded memory. */

import { isIP } from "node:net";
import { addUsage, type CallerUsage } from "@kvorum/feature-kit";
import type { Principal } from "@kvorum/server/extension";
import { KEPT_CALLERS, MAX_CALLERS, REPORTED_CALLERS } from "../bounds.ts";
import { NO_LIMITS, type Policy } from "../policy/policy.ts";
import { Caller } from "./caller.ts";
import type { Pacing } from "./rate-limiter.ts";

/** A caller's rank in the report is its largest share of one of these. */
const LOADS = [
  "requestsPerSecond",
  "receivedBytesPerSecond",
  "sentBytesPerSecond",
  "delayedPerSecond",
  "watches",
  "leases",
] as const;

export class CallerTable {
  readonly #pacing: Pacing;
  /** A certificate's name is also a user name, so both are in one map. */
  readonly #users = new Map<string, Caller>();
  readonly #addresses = new Map<string, Caller>();
  readonly #other = new Caller("other", "");
  /** A cache of `hostOf`, which every tick clears. */
  readonly #hosts = new Map<string, string>();
  #evicted = this.#other.usage();
  #policy = NO_LIMITS;
  #sampledMs: number;

  constructor(pacing: Pacing) {
    this.#pacing = pacing;
    this.#sampledMs = pacing.clock.monotonicMs();
  }

  get size(): number {
    return this.#users.size + this.#addresses.size;
  }

  setPolicy(policy: Policy): void {
    this.#policy = policy;
    for (const caller of this.#all()) this.#applyPolicy(caller);
  }

  /** Returns the user, or else the certificate's name, or else the address without its port. */
  callerOf(principal: Principal | null, peerAddress: string): Caller {
    const user = principal?.user ?? "";
    const kind = user === "" ? "address" : "user";
    const name = user || this.#hostOf(peerAddress);
    const callers = kind === "user" ? this.#users : this.#addresses;
    let caller = callers.get(name);
    if (caller !== undefined) return caller;
    if (this.size >= MAX_CALLERS && !this.#rulesFor(kind).has(name)) return this.#other;
    caller = new Caller(kind, name);
    this.#applyPolicy(caller);
    callers.set(name, caller);
    return caller;
  }

  /** Updates the rates and evicts idle callers. */
  *tick(): Generator<void, void> {
    const nowMs = this.#pacing.clock.monotonicMs();
    const elapsedMs = Math.max(1, nowMs - this.#sampledMs);
    this.#sampledMs = nowMs;
    this.#hosts.clear();
    for (const [index, caller] of this.#all().entries()) {
      caller.sample(elapsedMs);
      if (this.size > KEPT_CALLERS && caller !== this.#other && caller.isIdle) this.#evict(caller);
      if (index % 512 === 511) yield;
    }
  }

  /** Returns the busiest callers, followed by the sum of all others if there are any. */
  report(): CallerUsage[] {
    const rows = [...this.#users.values(), ...this.#addresses.values()].map((one) => one.usage());
    const totals = LOADS.map((load) => rows.reduce((sum, row) => sum + row[load], 1));
    const ranked = rows
      .map((row) => ({ row, share: Math.max(...LOADS.map((load, i) => row[load] / totals[i]!)) }))
      .sort((a, b) => b.share - a.share || b.row.requests - a.row.requests)
      .map(({ row }) => row);
    const other = [this.#evicted, ...ranked.splice(REPORTED_CALLERS)].reduce(
      addUsage,
      this.#other.usage(),
    );
    return other.requests > 0 ? [...ranked, other] : ranked;
  }

  #hostOf(address: string): string {
    let host = this.#hosts.get(address);
    if (host === undefined) {
      host = hostOf(address);
      this.#hosts.set(address, host);
    }
    return host;
  }

  #all(): Caller[] {
    return [this.#other, ...this.#users.values(), ...this.#addresses.values()];
  }

  #rulesFor(kind: Caller["kind"]) {
    return kind === "address" ? this.#policy.addresses : this.#policy.users;
  }

  #applyPolicy(caller: Caller): void {
    const rule = this.#rulesFor(caller.kind).get(caller.name) ?? this.#policy.users.get("*");
    caller.setRule(rule, this.#pacing);
  }

  #evict(caller: Caller): void {
    (caller.kind === "user" ? this.#users : this.#addresses).delete(caller.name);
    caller.isEvicted = true;
    // Keep the totals, and let the rates decay to zero.
    caller.sample(Infinity);
    this.#evicted = addUsage(this.#evicted, caller.usage());
  }
}

/**
 * A gRPC peer's address has a port, and an HTTP peer's has none. All clients of Unix sockets are one
 * caller, because they have no address.
 */
function hostOf(address: string): string {
  const [, ipv6, ipv4] = /^(?:\[(.*)\]|([\d.]+)):\d+$/.exec(address) ?? [];
  const host = ipv4 ?? (ipv6 ?? address).replace(/^::ffff:(?=\d+\.)/, "");
  return ipv4 !== undefined || isIP(host) !== 0 ? host : "local";
}
