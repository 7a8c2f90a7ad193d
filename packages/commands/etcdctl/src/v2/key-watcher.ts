/**
 * Follows the changes of a v2 key with consecutive long-poll requests. Every request has a
 * `waitIndex`, so that it can be repeated on any member without missing a change.
 */

import { ExitCode, keyFailure } from "./failures.ts";
import { ClusterError, type HttpResponse } from "./http-client.ts";
import { type KeyNode, type KeyResponse, parseResponse, readResponse } from "./response.ts";

const KEY_NOT_FOUND = 100;
const NOT_A_DIRECTORY = 104;
const HISTORY_CLEARED = 401;
const REMOVALS = new Set(["delete", "compareAndDelete", "expire"]);

export interface KeyWatcherOptions {
  readonly key: string;
  readonly isRecursive: boolean;
  /** 0 to start at the current index. */
  readonly afterIndex: number;
  /** Sends a GET request for the key. @throws ClusterError */
  readonly get: (query: Record<string, string>) => Promise<HttpResponse>;
  /** Waits before a retry. */
  readonly pause: () => Promise<void>;
  /** Updates the endpoints after none of them has responded. */
  readonly findMembers: () => Promise<void>;
  readonly warn: (text: string) => void;
}

export class KeyWatcher {
  readonly #options: KeyWatcherOptions;
  #waitIndex = 0;
  /** The highest index that the store is known to have reached. */
  #reachedIndex = 0;
  /** The key before `#waitIndex`: null if it is absent, and undefined if that is unknown. */
  #node: KeyNode | null | undefined;

  constructor(options: KeyWatcherOptions) {
    this.#options = options;
  }

  /** @throws ClusterError if no member responds to the first request, and Failure for other errors. */
  async *events(): AsyncGenerator<KeyResponse> {
    const { afterIndex } = this.#options;
    const { index, node } = await this.#read();
    this.#reachedIndex = index;
    this.#waitIndex = (afterIndex || index) + 1;
    if (afterIndex === 0) this.#node = node;
    for (;;) {
      let event: KeyResponse | null = null;
      try {
        event = await this.#poll();
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        await this.#reconnect();
      }
      if (event === null) continue;
      this.#node = REMOVALS.has(event.action) ? null : event.node;
      yield event;
    }
  }

  async #poll(): Promise<KeyResponse | null> {
    const { get, isRecursive } = this.#options;
    const response = await get({
      wait: "true",
      recursive: String(isRecursive),
      waitIndex: String(this.#waitIndex),
    });
    // A proxy, or Go etcd at shutdown, may end a watch without an event.
    if (response.status === 200 && response.body.trim() === "") {
      await this.#reconnect();
      return null;
    }
    const canCompare = !isRecursive && this.#node !== undefined;
    if (canCompare && errorCodeOf(response) === HISTORY_CLEARED) return await this.#compare();
    const event = readResponse(response);
    this.#advanceTo(event.node.modifiedIndex ?? 0);
    return event;
  }

  /** Reads the key again after its history was cleared. Returns the net change, if there is one. */
  async #compare(): Promise<KeyResponse | null> {
    const { key, pause, warn } = this.#options;
    const [previous, waitIndex] = [this.#node, this.#waitIndex];
    const { index, node } = await this.#read();
    // The read has failed over to a member that is behind.
    if (index < waitIndex) {
      await pause();
      return null;
    }
    this.#advanceTo(index);
    if (node === null ? previous === null : (node.modifiedIndex ?? 0) < waitIndex) return null;
    warn(`the history from index ${waitIndex} was cleared; reporting the current state of ${key}`);
    return {
      action: node === null ? "delete" : "set",
      node: node ?? { ...previous, value: "", modifiedIndex: index },
      ...(previous ? { prevNode: previous } : {}),
      index: String(index),
    };
  }

  /** Waits until a member has a quorum. @throws Failure if the store was replaced by an older one. */
  async #reconnect(): Promise<void> {
    const { pause, findMembers, warn } = this.#options;
    for (let attempt = 0; ; attempt++) {
      await pause();
      try {
        const { index } = await this.#read({ quorum: "true" });
        if (index >= this.#reachedIndex) return;
        const reason = `the store's index went back from ${this.#reachedIndex} to ${index}`;
        throw keyFailure(ExitCode.ServerError, reason);
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        if (attempt === 0) warn(`the watch is interrupted; retrying: ${error.errors.join("; ")}`);
        await findMembers();
      }
    }
  }

  #advanceTo(index: number): void {
    this.#waitIndex = index + 1;
    this.#reachedIndex = Math.max(this.#reachedIndex, index);
  }

  async #read(
    query: Record<string, string> = {},
  ): Promise<{ index: number; node: KeyNode | null }> {
    const response = await this.#options.get(query);
    const code = errorCodeOf(response);
    const isAbsent = code === KEY_NOT_FOUND || code === NOT_A_DIRECTORY;
    const node = isAbsent ? null : readResponse(response).node;
    return { index: Number(response.headers["x-etcd-index"] ?? 0), node };
  }
}

function errorCodeOf(response: HttpResponse): unknown {
  if (response.status === 200) return undefined;
  return (parseResponse(response).body as { readonly errorCode?: unknown }).errorCode;
}
