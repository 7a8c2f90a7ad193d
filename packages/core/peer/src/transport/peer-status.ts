/**
 * Tracks whether a peer is connected, and since when. The peer becomes active when a stream is
 * established or a POST gets a response. It becomes inactive when a dial, read or write fails, and
 * stays inactive until the next success.
 */

import { idText } from "./identity.ts";
import type { TransportContext } from "./transport-context.ts";

export class PeerStatus {
  readonly #context: TransportContext;
  readonly #id: bigint;
  #sinceMs: number | null = null;

  constructor(context: TransportContext, id: bigint) {
    this.#context = context;
    this.#id = id;
  }

  /** When the peer became active, in monotonic milliseconds; null while it is inactive. */
  get activeSinceMs(): number | null {
    return this.#sinceMs;
  }

  activate(): void {
    if (this.#sinceMs !== null || this.#context.isStopped) return;
    this.#sinceMs = this.#context.clock.monotonicMs();
    this.#context.logger.info("peer became active", { "peer-id": idText(this.#id) });
    this.#context.observer.activeChanged(this.#id, true);
  }

  /**
   * Marks the peer as inactive. `action` names the operation that failed, such as "dial" or
   * "write".
   */
  deactivate(action: string, reason: string): void {
    if (this.#context.isStopped) return;
    const fields = { "peer-id": idText(this.#id), error: `failed to ${action} (${reason})` };
    if (this.#sinceMs === null) {
      this.#context.logger.debug("peer deactivated again", fields);
      return;
    }
    this.#sinceMs = null;
    this.#context.logger.warn("peer became inactive (message send to peer failed)", fields);
    this.#context.observer.activeChanged(this.#id, false);
  }

  /** Called when the peer is removed. */
  end(): void {
    if (this.#sinceMs === null) return;
    this.#sinceMs = null;
    this.#context.observer.activeChanged(this.#id, false);
  }
}
