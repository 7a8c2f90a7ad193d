/**
 * The open connections whose certificate was verified, kept so that a revocation can close them.
 * Connections that presented the same chain are verified together.
 */

import type { Duplex } from "node:stream";
import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import { type Chain, parseCertificate } from "@kvorum/net";
import { RECHECKS_PER_STEP, TRUST_POLL_MS } from "./limits.ts";

/** The role of the remote side in the handshake. */
export type RemoteRole = "client" | "server";

export interface Presented {
  readonly chain: Chain;
  readonly role: RemoteRole;
  /** The wall-clock time of the last handshake with this chain. */
  readonly verifiedMs: number;
}

export interface OpenConnectionsOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Reloads the rules, and resolves with whether they have changed. */
  readonly reload: () => Promise<boolean>;
  /** Returns why the chain is no longer accepted, or null. */
  readonly rejectionOf: (presented: Presented) => string | null;
  readonly onClose: (presented: Presented, reason: string, count: number) => void;
}

interface Group {
  readonly key: string;
  readonly sockets: Set<Duplex>;
  verifiedMs: number;
}

export class OpenConnections {
  readonly #options: OpenConnectionsOptions;
  /** By `keyOf`. The key is the only copy of the chain, because a parsed chain is much larger. */
  readonly #groups = new Map<string, Group>();
  /** Null while no connection is open, so that an unused instance needs no cleanup. */
  #timer: TimerHandle | null = null;
  #isDue = false;

  constructor(options: OpenConnectionsOptions) {
    this.#options = options;
  }

  /** Tracks a connection until it closes. */
  add(socket: Duplex, chain: Chain, role: RemoteRole): void {
    if (socket.destroyed) return;
    const key = keyOf(chain, role);
    const group = this.#groups.get(key) ?? { key, sockets: new Set<Duplex>(), verifiedMs: 0 };
    if (group.sockets.size === 0) this.#groups.set(key, group);
    group.verifiedMs = this.#options.clock.wallMs();
    group.sockets.add(socket);
    socket.once("close", () => this.#remove(group, socket));
    this.#timer ??= this.#options.timers.after(TRUST_POLL_MS, () => void this.#poll());
  }

  #remove(group: Group, socket: Duplex): void {
    group.sockets.delete(socket);
    if (group.sockets.size === 0) this.#groups.delete(group.key);
    if (this.#groups.size > 0) return;
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Makes the next poll verify the connections even if the rules have not changed again. */
  verifyAgainSoon(): void {
    this.#isDue = true;
  }

  /** Applies the current rules to every open connection, and closes the rejected ones. Yields. */
  async verifyAgain(): Promise<void> {
    const { timers, rejectionOf, onClose } = this.#options;
    let stepsCount = 0;
    const isSliceOver = (): boolean => ++stepsCount % RECHECKS_PER_STEP === 0;
    const nextIteration = () => new Promise<void>((resolve) => timers.soon(resolve));
    // Copies, because clients that keep reconnecting would extend the iteration.
    for (const group of [...this.#groups.values()]) {
      if (isSliceOver()) await nextIteration();
      if (group.sockets.size === 0) continue;
      const presented = { ...parseKey(group.key), verifiedMs: group.verifiedMs };
      const reason = rejectionOf(presented);
      if (reason === null) continue;
      const sockets = [...group.sockets].filter((socket) => !socket.destroyed);
      if (sockets.length > 0) onClose(presented, reason, sockets.length);
      for (const socket of sockets) {
        socket.destroy();
        if (isSliceOver()) await nextIteration();
      }
    }
  }

  async #poll(): Promise<void> {
    this.#timer = this.#options.timers.after(TRUST_POLL_MS, () => void this.#poll());
    if (!(await this.#options.reload()) && !this.#isDue) return;
    this.#isDue = false;
    await this.verifyAgain();
  }
}

function keyOf(chain: Chain, role: RemoteRole): string {
  return [role, ...chain.map(({ raw }) => raw.toString("base64"))].join();
}

function parseKey(key: string): Pick<Presented, "chain" | "role"> {
  const [role, ...encoded] = key.split(",");
  const [leaf, ...others] = encoded.map((text) => parseCertificate(Buffer.from(text, "base64")));
  return { role: role as RemoteRole, chain: [leaf!, ...others] };
}
