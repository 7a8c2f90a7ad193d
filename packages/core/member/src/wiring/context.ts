/** The dependencies that all components share. Each declares those that it uses in its options. */

import { Scheduler, StopStack } from "@kvorum/base";
import type { MemberRemoved } from "../cluster/self-removal.ts";
import type { Failure } from "../common/failure.ts";
import { flowLimits, requestTimeoutMs } from "../common/limits.ts";
import type { MemberEnvironment, MemberSettings } from "../common/member-options.ts";
import type { Disk } from "../disk/disk.ts";

export interface MemberDependencies {
  readonly settings: MemberSettings;
  readonly disk: Disk;
  readonly environment: MemberEnvironment;
  readonly failure: Failure;
  /** Called once the member's attributes are published. */
  readonly published: () => void;
  readonly removed: (error: MemberRemoved) => void;
}

export type MemberContext = Readonly<ReturnType<typeof createContext>>;

export function createContext(dependencies: MemberDependencies) {
  const { disk, environment, failure, settings } = dependencies;
  const { clock, timers, logger, metrics } = environment;
  const { jobSliceMs } = settings;
  const stops = {
    /** Components that start work. They stop first. */
    tasks: new StopStack(),
    /** Pending requests and backend commits. They stop after the effect loop. */
    afterLoop: new StopStack(),
    /** Connections and files. They close last and asynchronously, and only in `Member.stop`. */
    resources: new StopStack(),
  };
  stops.resources.defer(() => disk.close({ isClean: !failure.hasOccurred }));
  return {
    ...dependencies,
    clock,
    timers,
    logger,
    metrics,
    stops,
    id: disk.memberId,
    store: disk.store,
    backend: disk.backend,
    failed: failure.report,
    guarded: failure.guard,
    limits: flowLimits(settings.flowLimits, environment.heap?.limitBytes),
    requestTimeoutMs: requestTimeoutMs(settings.electionTimeoutMs),
    scheduler:
      jobSliceMs === undefined ? Scheduler.of(environment) : new Scheduler(environment, jobSliceMs),
  };
}
