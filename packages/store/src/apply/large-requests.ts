/**
 * Requests that change or read so many keys that they are applied in steps. Each is a generator: the
 * write that it opens may be paused at any yield, and its changes exist for others once it is over.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import type { Answer } from "../answer.ts";
import type { Caller } from "../log-entry/entry-parser.ts";
import type { LeaseCommands } from "../seams.ts";
import { slicedSort } from "../sliced-sort.ts";
import {
  type BegunTxn,
  beginTxn,
  deleteInSteps,
  finishTxnInSteps,
  runTxnInSteps,
  type TxnStepsParts,
} from "../steps/txn-steps.ts";
import type { AuthLayer } from "./auth-port.ts";

export interface LargeRequestsParts extends TxnStepsParts {
  readonly leases: LeaseCommands;
  readonly auth: AuthLayer;
}

export class LargeRequests {
  readonly #parts: LargeRequestsParts;

  constructor(parts: LargeRequestsParts) {
    this.#parts = parts;
  }

  *delete(request: etcdserverpb.DeleteRangeRequest): Generator<void, Answer> {
    const { mvcc } = this.#parts;
    mvcc.beginWrite();
    const body = yield* deleteInSteps(mvcc, request);
    return { revision: mvcc.endWrite(), body };
  }

  *txn(request: etcdserverpb.TxnRequest): Generator<void, Answer> {
    const { mvcc } = this.#parts;
    mvcc.beginWrite();
    const body = yield* runTxnInSteps(this.#parts, request, null);
    return { revision: mvcc.endWrite(), body };
  }

  /** A transaction without a large part: what its answer leaves for later, if that gets long, in steps. */
  beginTxn(request: etcdserverpb.TxnRequest): Answer | Generator<void, Answer> {
    const { mvcc } = this.#parts;
    mvcc.beginWrite();
    const begun = beginTxn(this.#parts, request);
    if (!(begun instanceof Uint8Array)) return this.#finishTxn(begun);
    return { revision: mvcc.endWrite(), body: begun };
  }

  *#finishTxn(begun: BegunTxn): Generator<void, Answer> {
    const body = yield* finishTxnInSteps(this.#parts, begun);
    return { revision: this.#parts.mvcc.endWrite(), body };
  }

  /** The keys go in one revision, in key order; then the lease itself, in the same batch. */
  *revoke(id: bigint, caller: Caller): Generator<void, Answer> {
    const { auth, leases, mvcc } = this.#parts;
    const { stepKeys } = mvcc;
    mvcc.beginWrite();
    const keys = yield* leases.keysInSteps(id, stepKeys);
    if (auth.isEnabled) yield* auth.checkRevokedKeys(caller, keys, stepKeys);
    const places = new Uint32Array(keys.length);
    for (let i = 0; i < places.length; i++) {
      places[i] = i;
      if (i % stepKeys === stepKeys - 1) yield;
    }
    const order = yield* slicedSort(
      places,
      (a, b) => (keys[a]! < keys[b]! ? -1 : 1),
      // Strings take longer to compare than numbers.
      4 * stepKeys,
    );
    for (let i = 0; i < order.length; i++) {
      mvcc.deleteLeased(keys[order[i]!]!);
      if (i % stepKeys === stepKeys - 1) yield;
    }
    const revision = mvcc.endWrite();
    leases.remove(id);
    return { revision, body: EMPTY_BYTES };
  }
}
