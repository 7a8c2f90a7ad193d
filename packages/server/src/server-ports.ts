/** What a server takes of the machine, or of the program that starts it. */

import type { Clock, Timers } from "@kvorum/base";
import type { PeerRequests, PeerTransport } from "@kvorum/peer";
import type { BackendEngine, FileSystem } from "@kvorum/storage";
import type { Discover } from "./cluster/discovery.ts";
import type { Extension } from "./extensions/extension.ts";
import type { Heap } from "./memory/heap-budget.ts";

/** What of the surroundings a program may bring itself. */
export interface Ports {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Must be the list that was passed to `decideStart`. */
  readonly extensions?: readonly Extension[];
  /** Without it, settings that ask for discovery are refused. */
  readonly discover?: Discover;
  /** Where the data lies; by default on the machine's disk. */
  readonly storage?: { readonly fileSystem: FileSystem; readonly engine: BackendEngine };
  /** The heap that admission control protects. Defaults to the heap of this process. */
  readonly heap?: Heap;
  /** Called at most once: the member is open, and serves nobody until it hears of a leader. */
  readonly awaitingLeader?: () => void;
  /** Stands between a member and the others: for tests that cut them off. */
  readonly peers?: {
    readonly transport: (memberId: bigint, inner: PeerTransport) => PeerTransport;
    readonly requests: (inner: PeerRequests) => PeerRequests;
  };
}
