/** Keeps the ranges that each user was denied last, in bounded memory, and reports them to root. */

import { BoundedMap, type Clock, latin1ToBytes, OPEN_END } from "@kvorum/base";
import { etcdserverpb as pb } from "@kvorum/proto";
import type { Extension, ExtensionHost } from "@kvorum/server/extension";
import { DENIALS_CALL, type DenialsReport, type RecentDenial } from "../evidence/denials-call.ts";

const MAX_USERS = 64;
/** The limit is per user, so that one user cannot displace the denials of the others. */
const MAX_RANGES = 8;
const MAX_KEY_BYTES = 1024;
const MAX_AGE_MS = 3_600_000;

type Denial = Parameters<Parameters<ExtensionHost["replica"]["observeDenials"]>[0]>[0];
type Entry = Omit<RecentDenial, "ageMs"> & { readonly atMs: number };

export class RecentDenials {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** Both the users and their entries are in the order of their last denial. */
  readonly #byUser = new BoundedMap<string, Entry[]>({ maxCount: MAX_USERS });

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  add({ user, access, begin, end }: Denial): void {
    const encode = (text: string) => latin1ToBytes(text.slice(0, MAX_KEY_BYTES)).toBase64();
    const key = encode(begin);
    const rangeEnd = end === `${begin}\0` ? "" : encode(end === OPEN_END ? "\0" : end);
    const others = (this.#byUser.get(user) ?? []).filter(
      (one) => one.access !== access || one.key !== key || one.rangeEnd !== rangeEnd,
    );
    const entry = { user, access, key, rangeEnd, atMs: this.#clock.monotonicMs() };
    this.#byUser.set(user, [...others, entry].slice(-MAX_RANGES));
  }

  list(): RecentDenial[] {
    const nowMs = this.#clock.monotonicMs();
    return this.#byUser
      .values()
      .flat()
      .map(({ atMs, ...denial }) => ({ ...denial, ageMs: Math.round(nowMs - atMs) }))
      .filter(({ ageMs }) => ageMs <= MAX_AGE_MS);
  }
}

function start(host: ExtensionHost): void {
  const recent = new RecentDenials(host.clock);
  // The denials that a startup replays from the log are not recent.
  void host.ready.then(() => host.replica.observeDenials((denial) => recent.add(denial)));
  const isStillDenied = ({ user, access, key, rangeEnd }: RecentDenial): boolean => {
    const range = { key: Uint8Array.fromBase64(key), rangeEnd: Uint8Array.fromBase64(rangeEnd) };
    const operation = access === "read" ? { requestRange: range } : { requestDeleteRange: range };
    const txn = pb.decodeTxnRequest(pb.encodeTxnRequest({ success: [operation] }));
    return !host.replica.permits(user, txn);
  };
  // Without authentication, any client could make this call.
  host.serveAdminCall(
    DENIALS_CALL,
    (): DenialsReport => ({
      denials: host.replica.isAuthEnabled ? recent.list().filter(isStillDenied) : [],
    }),
  );
}

export const denials: Extension = {
  name: "denials",
  flags: {},
  isEnabled: () => true,
  load: async () => ({ start }),
};
