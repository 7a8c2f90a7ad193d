/** All gRPC services of one member, registered on one set of routes. */

import { GrpcRoutes } from "@kvorum/http2";
import { ComposedCalls } from "../calls/composed-calls.ts";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { LeaderMonitor } from "../calls/leader-monitor.ts";
import { LongLivedStreams } from "../calls/long-lived-streams.ts";
import { type AuthServiceOptions, registerAuth } from "./auth.ts";
import { registerCluster } from "./cluster.ts";
import { registerDowngrade } from "./downgrade.ts";
import { registerElection } from "./election.ts";
import { HealthState, registerHealth } from "./health.ts";
import { registerKv } from "./kv.ts";
import { type LeaseServiceOptions, registerLease } from "./lease.ts";
import { registerLock } from "./lock.ts";
import { type RunSliced, registerMaintenance } from "./maintenance.ts";
import { registerWatch, type WatchServiceOptions, type WatchStreamsGauge } from "./watch.ts";

export interface ServiceOptions
  extends AuthServiceOptions,
    Omit<LeaseServiceOptions & WatchServiceOptions, "leaderMonitor" | "longLived"> {
  readonly runSliced: RunSliced;
  readonly electionTimeoutMs: number;
  /** Feature gate StopGRPCServiceOnDefrag: report unhealthy during defragmentation. */
  readonly stopsOnDefrag?: boolean;
}

export interface Services {
  readonly routes: GrpcRoutes;
  readonly watchStreams: WatchStreamsGauge;
  /** Closes all long-lived streams, including any that are opened later. */
  endStreams(): void;
  /**
   * Stops the services' timers. Does not close open calls, which are closed with their connections.
   */
  stop(): void;
}

export function createServices(member: GrpcMember, options: ServiceOptions): Services {
  const routes = new GrpcRoutes();
  registerKv(routes, member, options.runSliced);
  const contact = {
    get hasLeader() {
      return (
        member.replica.leadership.hasLeader &&
        member.replica.leadership.expectsLeader &&
        !member.redirects.isCutOff
      );
    },
  };
  const leaderMonitor = new LeaderMonitor(contact, {
    timers: options.timers,
    intervalMs: options.electionTimeoutMs,
  });
  const longLived = new LongLivedStreams(options.timers);
  const watchStreams = registerWatch(routes, member, { ...options, leaderMonitor, longLived });
  registerLease(routes, member, { ...options, leaderMonitor, longLived });
  registerCluster(routes, member, options);
  const health = new HealthState();
  registerMaintenance(routes, member, {
    runSliced: options.runSliced,
    health: options.stopsOnDefrag === true ? health : null,
  });
  registerDowngrade(routes, member);
  registerAuth(routes, member, options);
  registerHealth(routes, member, { health, longLived });
  const composed = new ComposedCalls(routes, member);
  registerLock(composed);
  registerElection(routes, member, { composed, leaderMonitor, longLived });
  return {
    routes,
    watchStreams,
    endStreams: () => longLived.stop(),
    stop: () => {
      leaderMonitor.stop();
      longLived.close();
    },
  };
}
