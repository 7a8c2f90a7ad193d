/**
 * Exactly-once queue transactions. A condition on an item cannot guard a retry, because a worker
 * may finish the item and so undo the first attempt's effect.
 *
 * Instead, a transaction requires that the key `fence` has not been written since its client last
 * read the queue. After an attempt with an unknown outcome, the client writes that key. From then
 * on the attempt can no longer be applied, so the client can determine its outcome for certain.
 * Calls that do not fail need no additional request.
 *
 * A client whose role does not cover the fence never repeats such an attempt. It reports the unknown
 * outcome, unless it finds the attempt's effect.
 */

import { ClientError } from "@kvorum/transport";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";
import type { Operation } from "../transaction.ts";

const FENCE = "fence";

export interface FencedWrite<Result> {
  /** The revision of a read that precedes the write. */
  readonly revision: number;
  readonly operations: readonly Operation<Uint8Array>[];
  /** Converts the results of the operations. */
  readonly resultOf: (results: readonly unknown[]) => Result;
  /**
   * Returns the result of a failed attempt that was applied, or else null.
   *
   * @param fence - null if the fence could not be written.
   */
  readonly recover: (fence: Fence | null, options: CallOptions) => Promise<Result | null>;
}

export interface Fence {
  readonly revision: number;
  /** The error of the attempt whose outcome is unknown. */
  readonly failure: ClientError;
}

export class FencedWriter {
  readonly #keys: Store<Uint8Array>;
  /** Avoids a denied request before each write. Reset by a failure, because roles can change. */
  #isFenceDenied = false;

  /** @param keys - the queue's namespace. It must not retry writes itself. */
  constructor(keys: Store<Uint8Array>) {
    this.#keys = keys;
  }

  async writeOnce<Result>(write: FencedWrite<Result>, options: CallOptions): Promise<Result> {
    let { revision } = write;
    let failure: ClientError | null = null;
    let isFenced = !this.#isFenceDenied;
    const outcome = await this.#keys.retry(options, async (call) => {
      if (failure !== null) {
        const written = isFenced
          ? await unlessDenied(this.#keys.put(FENCE, new Uint8Array(0), call))
          : null;
        const result = await write.recover(written && { ...written, failure }, call);
        if (result !== null) return { result };
        if (written === null) return failure;
        revision = written.revision;
        failure = null;
      }
      try {
        let results = isFenced ? await unlessDenied(this.#fenced(write, revision, call)) : null;
        isFenced = results !== null;
        results ??= (await this.#keys.transaction({ do: write.operations }, call)).results;
        this.#isFenceDenied = !isFenced;
        return { result: write.resultOf(results) };
      } catch (error) {
        this.#isFenceDenied = false;
        if (error instanceof ClientError && error.outcome !== "did not happen") failure = error;
        throw error;
      }
    });
    if (outcome instanceof ClientError) throw outcome;
    return outcome.result;
  }

  async #fenced(
    { operations }: FencedWrite<unknown>,
    readRevision: number,
    call: CallOptions,
  ): Promise<readonly unknown[]> {
    for (let revision = readRevision; ;) {
      const isUnchanged = { key: FENCE, is: "<", revision: revision + 1 } as const;
      const outcome = await this.#keys.transaction(
        { if: [isUnchanged], do: operations, else: [{ get: FENCE }] },
        call,
      );
      if (outcome.succeeded) return outcome.results;
      // Another client has written the fence.
      revision = outcome.results[0]!.revision;
    }
  }
}

/** Resolves with null if the caller lacks a permission for the request. */
export async function unlessDenied<Result>(request: Promise<Result>): Promise<Result | null> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof ClientError && error.code === "PermissionDenied") return null;
    throw error;
  }
}
