/** One leader among candidates. Go's `concurrency.Election` and `etcdctl elect` take part. */

import { asClientErrors } from "@kvorum/client";
import { RequestError } from "@kvorum/proto";
import {
  campaign,
  currentLeader,
  observeLeaders,
  proclaim,
  resign,
  type WonElection,
} from "@kvorum/recipes";
import { type Codec, textCodec } from "../codecs.ts";
import { Entry } from "../entry.ts";
import type { Key } from "../keys.ts";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";
import { type HoldOptions, LockHandle, withHoldingLease } from "./holding.ts";

/**
 * Guarantees: no two leaders at once as long as their work is fenced (see LockHandle). A leadership that
 * was lost is never taken up again in silence: its signal is aborted, and it takes a new campaign.
 *
 * @example
 * const leadership = await new Election(etcd, "scheduler").campaign("host-1");
 * await lead({ signal: leadership.signal });
 */
export class Election {
  readonly #store: Store<string>;
  readonly #name: Uint8Array;
  readonly #codec: Codec<string> = textCodec;

  constructor(store: Store<unknown>, name: Key) {
    this.#store = store.text();
    this.#name = store.keySpace.key(name);
  }

  /** Waits until this candidate leads. `value` is what observers see, such as an address. */
  campaign(value: string, options: HoldOptions = {}): Promise<Leadership> {
    return withHoldingLease(this.#store, options, async (held) => {
      const { lease, signal } = held;
      const calls = this.#store.recipeCalls({ signal });
      const candidate = { name: this.#name, leaseId: lease.id };
      const won = await asClientErrors(campaign(calls, candidate, this.#codec.encode(value)));
      held.leave = (call) => asClientErrors(resign(this.#store.recipeCalls(call), won.leader));
      return new Leadership(this.#store, won, {
        key: this.#store.keySpace.strip(won.leader.key),
        token: won.leader.rev,
        lease,
        release: (call) => held.end(call),
      });
    });
  }

  /** Null while nobody leads. */
  async leader(options: CallOptions = {}): Promise<Entry<string> | null> {
    const candidates = this.#store.namespace(this.#store.keySpace.strip(this.#name)).namespace("/");
    try {
      const { kv } = await currentLeader(this.#store.recipeCalls(options), this.#name);
      return new Entry(kv, candidates.keySpace, this.#codec);
    } catch (error) {
      if (error instanceof RequestError && error.code === "ElectionNoLeader") return null;
      throw error;
    }
  }

  /** The leader, then every new leader or value, until the signal is aborted. */
  async *observe(
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<Entry<string>, void, void> {
    const { signal } = options;
    const calls = this.#store.recipeCalls(signal === undefined ? {} : { signal });
    try {
      for await (const { kv } of observeLeaders(calls, this.#name)) {
        yield new Entry(kv, this.#store.keySpace, this.#codec);
      }
    } catch (error) {
      if (!signal?.aborted) throw error;
    }
  }
}

export class Leadership extends LockHandle {
  readonly #store: Store<string>;
  readonly #won: WonElection;

  /** @internal */
  constructor(
    store: Store<string>,
    won: WonElection,
    options: ConstructorParameters<typeof LockHandle>[0],
  ) {
    super(options);
    this.#store = store;
    this.#won = won;
  }

  /** Shows observers a new value. Rejects with `ElectionNotLeader` once the leadership has ended. */
  proclaim(value: string, options?: CallOptions): Promise<void>;
  /** For `values.map(leadership.proclaim, leadership)`. */
  proclaim(value: string): Promise<void>;
  async proclaim(value: string, options: CallOptions = {}): Promise<void> {
    const calls = this.#store.recipeCalls(options);
    await asClientErrors(proclaim(calls, this.#won.leader, textCodec.encode(value)));
  }
}
