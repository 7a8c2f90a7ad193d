/** The dependencies that a server gets from the host or the embedding application. */

import type { Clock, Timers } from "@kvorum/base";
import type { PeerRequests, PeerTransport } from "@kvorum/peer";
import type { BackendEngine, FileSystem } from "@kvorum/storage";
import type { Discover } from "./cluster/discovery.ts";
import type { Extension } from "./extensions/extension.ts";
import type { Heap } from "./memory/heap-budget.ts";

/** The dependencies that an application can supply. */
export interface ServerDependencies {
  readonly clock: Clock;
  readonly timers: Timers;
  /** The extensions to run. Must be the same list that was passed to `decideStart`. */
  readonly extensions?: readonly Extension[];
  /** The discovery function. If it is absent, settings that enable discovery are rejected. */
  readonly discover?: Discover;
  /** Where the data is stored. Defaults to the local disk. */
  readonly storage?: { readonly fileSystem: FileSystem; readonly engine: BackendEngine };
  /** The heap that admission control protects. Defaults to the heap of this process. */
  readonly heap?: Heap;
  /**
   * Called if the member has opened but must learn of a leader before it can serve clients. Called
   * at most once.
   */
  readonly awaitingLeader?: () => void;
  /** Wraps communication with peers, so that tests can simulate partitions. */
  readonly peers?: {
    readonly transport: (memberId: bigint, inner: PeerTransport) => PeerTransport;
    readonly requests: (inner: PeerRequests) => PeerRequests;
  };
}
