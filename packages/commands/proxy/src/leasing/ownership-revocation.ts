/**
 * Unblocks a write by asking the owners of the written keys to release them, and waiting for the
 * releases.
 */

import { backoff, type Timers } from "@kvorum/base";
import type { CallContext } from "@kvorum/http2";
import { kv } from "@kvorum/transport";
import type { Interval } from "../grpc/key-range.ts";
import { MAX_OPERATIONS, MAX_RELEASE_WAIT_MS, MIN_RELEASE_WAIT_MS } from "../limits.ts";
import type { WrittenKeys } from "./key-changes.ts";
import { KeyReleases } from "./key-releases.ts";
import { type LeasingCluster, REPEATABLE_TXN } from "./leasing-cluster.ts";
import type { OwnedKeys } from "./owned-keys.ts";
import type { OwnerSession } from "./owner-session.ts";
import type { Owners, OwnershipRecords } from "./ownership-records.ts";
import type { GivenUpKeys } from "./released-keys.ts";

export interface OwnershipRevocationOptions {
  readonly cluster: LeasingCluster;
  readonly records: OwnershipRecords;
  readonly session: OwnerSession;
  readonly keys: OwnedKeys;
  readonly givenUp: GivenUpKeys;
  readonly timers: Timers;
}

export class OwnershipRevocation {
  readonly releases: KeyReleases;
  readonly #options: OwnershipRevocationOptions;

  constructor(options: OwnershipRevocationOptions) {
    this.#options = options;
    this.releases = new KeyReleases(options.timers);
  }

  /**
   * Revokes ownership after a write was blocked by an owner. When the write is retried, a new owner
   * may block it again.
   *
   * @param tries - the number of attempts so far
   * @throws ClientError
   */
  async requestRelease(written: WrittenKeys, tries: number, call: CallContext): Promise<void> {
    const waitMs = backoff(tries, MIN_RELEASE_WAIT_MS, MAX_RELEASE_WAIT_MS);
    // At the maximum backoff, repeat the request in case an owner missed it.
    const isAgain = waitMs === MAX_RELEASE_WAIT_MS;
    const revoke = (names: readonly string[]): Promise<Owners> =>
      this.#revoke(names, isAgain, call);
    await this.releases.during(async (wait) => {
      const { others, own } = await revoke([...written.names]);
      const leaving = [...others, ...this.#leaveNames(written.names, own)];
      for (const range of this.#rangesOf(written)) {
        const found = await this.#ownersIn(range, call);
        if (found.others.length > 0) leaving.push(...(await revoke(found.others)).others);
        else leaving.push(...this.#leaveRange(range, found.own));
      }
      await wait(leaving, waitMs);
    });
  }

  /**
   * Returns the written ranges, plus the key ranges of any records that the write modifies
   * directly.
   */
  #rangesOf(written: WrittenKeys): readonly Interval[] {
    const { records } = this.#options;
    return [...written.ranges, ...records.recordsIn(written).map((range) => records.keysOf(range))];
  }

  /**
   * Releases this proxy's records that do not match its local state. Matching records are kept,
   * because this proxy may write the keys that it owns.
   */
  #leaveNames(names: ReadonlySet<string>, own: Owners["own"]): readonly string[] {
    const { keys } = this.#options;
    const onRecord = new Map(own);
    for (const name of names) {
      // Ownership was lost without a notification.
      if (keys.recordOf(name) !== (onRecord.get(name) ?? null)) keys.giveUp(name);
    }
    return this.#release(own);
  }

  #leaveRange(range: Interval, own: Owners["own"]): readonly string[] {
    const { keys } = this.#options;
    for (const name of keys.in(range)) keys.giveUp(name);
    this.#release(own);
    return own.map(([name]) => name);
  }

  /**
   * Releases records and returns their key names. Skips keys that are owned or are being acquired.
   */
  #release(own: Owners["own"]): readonly string[] {
    const { keys, givenUp } = this.#options;
    const left = own.filter(([name]) => keys.recordOf(name) === null && !keys.isPending(name));
    for (const [name, createRevision] of left) givenUp.add(name, createRevision);
    return left.map(([name]) => name);
  }

  async #revoke(names: readonly string[], isAgain: boolean, call: CallContext): Promise<Owners> {
    const { cluster, records, session } = this.#options;
    const found: Owners[] = [];
    const { lease: ownLease } = session;
    for (let i = 0; i < names.length; i += MAX_OPERATIONS) {
      const some = names.slice(i, i + MAX_OPERATIONS);
      const request = records.revoke(some, { ownLease, isAgain });
      const response = await cluster.kv(REPEATABLE_TXN, request, call);
      found.push(records.readRevoked(some, response, ownLease));
    }
    return {
      others: found.flatMap(({ others }) => others),
      own: found.flatMap(({ own }) => own),
    };
  }

  /**
   * Returns some of the keys in the range that other proxies own. If there are none, returns all of
   * this proxy's records in the range.
   */
  async #ownersIn(range: Interval, call: CallContext): Promise<Owners> {
    const { cluster, records, session } = this.#options;
    const own: Owners["own"][number][] = [];
    for (let rest = range; ;) {
      const response = await cluster.kv(kv.range, records.list(rest), call);
      const found = records.readList(response, session.lease);
      own.push(...found.own);
      const last = response.kvs.at(-1);
      if (found.others.length > 0 || !response.more || last === undefined) {
        return { others: found.others, own };
      }
      rest = { start: `${records.nameOf(last.key)}\0`, end: range.end };
    }
  }
}
