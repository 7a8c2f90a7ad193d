/**
 * Describes a burst of calls on one connection, and derives one from a seed.
 *
 * Every client takes these steps:
 * 1. Put `bytes` to the key `value`. Open `watches` streams on the key `watched`, and put 100 kB to
 *    it 20 times. The streams are not read yet.
 * 2. Report that it is ready, and wait for the signal to continue.
 * 3. Start `count` concurrent calls without a deadline, and cancel every `cancelEvery`th.
 * 4. Make ten small puts, one after another, and wait for the calls.
 * 5. Read the 20 events of each watch.
 *
 * An external client gets the arguments `URL CA_FILE OPERATION COUNT BYTES CANCEL_EVERY WATCHES`. It
 * prints `ready`, waits for a line on stdin, and prints one line for each call that fails.
 */

import { SeededRandom } from "@kvorum/base";

export const WATCHED_PUTS = 20;
export const WATCHED_BYTES = 100_000;
export const SMALL_PUTS = 10;

const CLIENTS = ["go", "jetcd", "grpcio", "library", "gateway"] as const;
type ClientKind = (typeof CLIENTS)[number];

export interface Burst {
  readonly client: ClientKind | "kube-apiserver";
  readonly route: "direct" | "tls" | "grpc-proxy" | "haproxy";
  /** Whether the client connects to the only member, or to a follower among three. */
  readonly member: "single" | "follower";
  /** How long the leader is paused when the calls start. */
  readonly pauseMs: number;
  /** Whether the calls put separate keys or get the key `value`. */
  readonly operation: "put" | "get";
  readonly count: number;
  readonly bytes: number;
  /** 0 cancels no call. */
  readonly cancelEvery: number;
  readonly watches: number;
}

/** A client's connection, and the signal between steps 2 and 3. */
export interface Target {
  readonly url: string;
  readonly caFile: string;
  /** Aborted if the burst hangs. */
  readonly signal: AbortSignal;
  ready(): void;
}

/** Returns the error message of each call that failed. */
export type BurstClient = (burst: Burst, target: Target) => Promise<string[]>;

export function burstOf(seed: number): Burst {
  const random = new SeededRandom(seed);
  const client = CLIENTS[seed % CLIENTS.length]!;
  const routes = ["direct", "tls", "haproxy", "grpc-proxy"] as const;
  const bytes = random.pick([100, 2_000, 20_000, 100_000, 200_000, 1_000_000]);
  const totalBytes = random.pick([20e6, 30e6, 50e6]);
  // HTTP/1 needs a connection for each call.
  const maxCount = client === "gateway" ? 300 : random.pick([1_500, 5_000]);
  const route = random.pick(client === "gateway" ? routes.slice(0, -1) : routes);
  return {
    client,
    route,
    member: random.pick(["single", "follower"]),
    pauseMs: random.pick([0, 1_000]),
    operation: random.pick(["put", "put", "get"]),
    count: Math.min(maxCount, totalBytes / bytes),
    bytes,
    cancelEvery: client === "jetcd" ? 0 : random.pick([0, 0, 1, 3]),
    // An unread stream blocks all other responses in HAProxy's HTTP/2 mode, also with Go etcd.
    watches: route === "haproxy" && client !== "gateway" ? 0 : random.pick([0, 0, 10]),
  };
}
