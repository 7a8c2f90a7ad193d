/**
 * Connects the metric families to their data sources. Values that other components already track
 * are read at scrape time. The member updates the remaining metrics as events occur.
 */

import { availableParallelism } from "node:os";
import { KVORUM_VERSION } from "@kvorum/base";
import type { GrpcRoutes, Http2Server } from "@kvorum/http2";
import { GrpcStatus } from "@kvorum/proto";
import { keptStorePaths } from "@kvorum/storage";
import { memberIdText } from "@kvorum/store";
import type { MetricsRegistry } from "@kvorum/telemetry";
import type { GrpcMember } from "./calls/grpc-member.ts";
import { parseInitialCluster } from "./config/initial-cluster.ts";
import type { ServerConfig } from "./config/server-config.ts";
import type { Gateway } from "./gateway/gateway.ts";
import type { ServerMetrics } from "./metrics/families.ts";
import type { GrpcMetrics } from "./metrics/grpc-metrics.ts";
import { linuxFiles, readHostIdleSeconds } from "./metrics/process-metrics.ts";
import type { WatchStreamsGauge } from "./services/watch.ts";
import type { CertificateExpiries } from "./tls/certificate-expiries.ts";

const ALARM_NAMES = ["NONE", "NOSPACE", "CORRUPT"] as const;
/** The streams of `etcd_network_server_stream_failures_total`, with their labels. */
const STREAM_APIS = new Map([
  ["/etcdserverpb.Watch/Watch", "watch"],
  ["/etcdserverpb.Lease/LeaseKeepAlive", "lease-keepalive"],
]);

export interface MetricSources {
  readonly config: ServerConfig;
  readonly expiries: CertificateExpiries;
  readonly registry: MetricsRegistry;
  readonly metrics: ServerMetrics;
  readonly grpc: GrpcMetrics;
  readonly member: GrpcMember;
  readonly routes: GrpcRoutes;
  readonly http2: Http2Server;
  /** Null if the gateway is disabled. */
  readonly gateway: Gateway | null;
  readonly watchStreams: WatchStreamsGauge;
  readonly featureGates: readonly {
    readonly name: string;
    readonly stage: string;
    readonly isEnabled: boolean;
  }[];
}

export function wireMetrics(sources: MetricSources): void {
  const { registry, metrics, member, http2, gateway, watchStreams } = sources;
  const { store, disk } = member.replica;
  const id = memberIdText(member.id);

  metrics.serverId.child(id).set(1);
  metrics.serverVersion.child(member.replica.versions.server).set(1);
  metrics.goVersion.child(process.version).set(1);
  metrics.release.child(KVORUM_VERSION).set(1);
  for (const { name, stage, isEnabled } of sources.featureGates) {
    metrics.featureEnabled.child(name, stage).set(isEnabled ? 1 : 0);
  }

  const { config } = sources;
  for (const [name, urls] of parseInitialCluster(config.peerDialUrls ?? "")) {
    for (const { text } of urls) metrics.peerDialUrl.child(name, text).set(1);
  }
  metrics.setting.child("heartbeat-interval").set(config.heartbeatIntervalMs);
  metrics.setting.child("election-timeout").set(config.electionTimeoutMs);
  metrics.setting.child("max-request-bytes").set(config.maxRequestBytes);
  metrics.setting.child("max-txn-ops").set(config.maxTxnOps);
  metrics.setting
    .child("auto-compaction")
    .set(/[1-9]/.test(config.autoCompactionRetention) ? 1 : 0);
  metrics.ioThreads.set(config.ioThreads);
  metrics.availableCpus.readFrom(availableParallelism);
  registry.onScrape(() => {
    const { user, system } = process.threadCpuUsage();
    metrics.mainThreadCpu.child("user").value = user / 1e6;
    metrics.mainThreadCpu.child("system").value = system / 1e6;
    metrics.hostIdleCpu.value = readHostIdleSeconds(linuxFiles);
  });
  metrics.diskAvailable.readFrom(
    () => disk.fileSystem.freeBytes?.(disk.directory.snapDirectory) ?? Number.POSITIVE_INFINITY,
  );

  const { diverged } = keptStorePaths(disk.directory.path);
  metrics.divergedStore.readFrom(() => (disk.fileSystem.status(diverged) === null ? 0 : 1));
  metrics.isolated.readFrom(() => (member.replica.isolation.state === "connected" ? 0 : 1));
  metrics.hasLeader.readFrom(() => (member.replica.leadership.hasLeader ? 1 : 0));
  metrics.isLeader.readFrom(() => (member.replica.leadership.isLeader ? 1 : 0));
  metrics.isLearner.readFrom(() => (member.replica.leadership.isLearner ? 1 : 0));
  metrics.learnerLag.readFrom(() => Math.round(member.replica.learnerLagMs) / 1000);
  metrics.walSyncAge.readFrom(() => Math.round(member.replica.syncAgeMs) / 1000);
  metrics.lastIndex.readFrom(() => member.replica.lastEntry.index);
  metrics.lastTerm.readFrom(() => member.replica.lastEntry.term);
  metrics.proposalsCommitted.readFrom(() => member.replica.status.committedIndex);
  metrics.proposalsApplied.readFrom(() => store.appliedIndex);
  metrics.proposalsPending.readFrom(() => member.replica.proposals.pendingCount);
  metrics.quotaBackendBytes.readFrom(() => member.replica.quotaBackendBytes);
  metrics.heapLimit.set(member.heap.limitBytes);
  metrics.v2StoreSize.readFrom(() => store.keyspace.sizeBytes);
  metrics.authRevision.readFrom(() => store.auth.revision);

  metrics.walWriteBytes.readFrom(() => disk.wal.writtenBytes);
  metrics.dbTotalSize.readFrom(() => disk.backend.sizeBytes);
  metrics.dbSizeInUse.readFrom(() => disk.backend.sizeInUseBytes);
  metrics.dbOpenReads.readFrom(() => disk.backend.viewsCount);
  metrics.keys.readFrom(() => store.keysCount);
  metrics.currentRevision.readFrom(() => store.revision);
  metrics.compactRevision.readFrom(() => store.compactRevision);
  metrics.compactionLag.readFrom(
    () => Math.max(0, store.compactRevision) - Math.max(0, store.finishedCompactRevision),
  );
  metrics.watchStreams.readFrom(() => watchStreams.openStreams);
  metrics.watchers.readFrom(() => store.watchHub.counters.watchersCount);
  metrics.slowWatchers.readFrom(() => store.watchHub.counters.slowWatchersCount);
  metrics.pendingEvents.readFrom(() => store.watchHub.counters.rejectedEventsCount);

  sources.expiries.registerMetric(registry);
  registry.onScrape(() => readV2Counters(metrics, store.keyspace));

  registry.onScrape(() => {
    metrics.slowReadIndexes.value = member.replica.readIndexCounters.slow;
    metrics.readIndexesFailed.value = member.replica.readIndexCounters.failed;

    const { counters } = store;
    metrics.puts.value = counters.putsTotal;
    metrics.ranges.value = counters.rangesTotal;
    metrics.deletes.value = counters.deletesTotal;
    metrics.txns.value = counters.txnsTotal;
    metrics.putSize.set(counters.putBytesTotal);
    metrics.dbCompactionKeys.value = counters.compactedRevisionsTotal;

    metrics.events.value = store.watchHub.counters.eventsTotal;
    const leases = store.lessor.counters;
    metrics.leaseGranted.value = leases.grantedTotal;
    metrics.leaseRevoked.value = leases.revokedTotal;
    metrics.leaseRenewed.value = leases.renewedTotal;
    metrics.leaseExpired.value = leases.expiredTotal;
    metrics.leaseTtl.sum = leases.ttlSumSeconds;
    metrics.leaseTtl.counts.set(leases.ttlBuckets);

    for (const child of metrics.alarms.children()) child.instrument.set(0);
    for (const { memberID, alarm } of store.alarms.list(0)) {
      metrics.alarms.child(memberIdText(memberID), ALARM_NAMES[alarm] ?? String(alarm)).set(1);
    }
    for (const child of metrics.clusterVersion.children()) child.instrument.set(0);
    const cluster = member.replica.versions.cluster;
    if (cluster !== null) {
      metrics.clusterVersion.child(cluster.split(".").slice(0, 2).join(".")).set(1);
    }

    for (const child of metrics.knownPeers.children()) child.instrument.set(0);
    for (const known of store.members.list) {
      metrics.knownPeers.child(id, memberIdText(known.id)).set(1);
    }

    metrics.clientReceivedBytes.value =
      http2.counters.messageBytesReceived + (gateway?.messageBytesReceived ?? 0);
    metrics.clientSentBytes.value =
      http2.counters.messageBytesSent + (gateway?.messageBytesSent ?? 0);
    for (const route of sources.routes.all()) {
      const method = sources.grpc.forPath(route.path);
      if (method === undefined) continue;
      method.started = route.started;
      method.messagesReceived = route.messagesReceived;
      method.messagesSent = route.messagesSent;
      method.handled.set(route.handled);
      const api = STREAM_APIS.get(route.path);
      if (api === undefined) continue;
      // A stream fails with this status if it receives a malformed message.
      metrics.serverStreamFailures.child("receive", api).value =
        route.handled[GrpcStatus.Internal]!;
    }
  });
}

function readV2Counters(metrics: ServerMetrics, keyspace: GrpcMember["store"]["keyspace"]): void {
  const { counters } = keyspace;
  metrics.storeExpires.value = counters.expirations;
  metrics.storeWatchRequests.value = counters.watches;
  metrics.storeWatchers.set(keyspace.watchersCount);
  for (const [family, action, { succeeded, failed }] of [
    [metrics.storeReads, "get", counters.gets],
    [metrics.storeReads, "getRecursive", counters.recursiveGets],
    [metrics.storeWrites, "set", counters.sets],
    [metrics.storeWrites, "create", counters.creates],
    [metrics.storeWrites, "update", counters.updates],
    [metrics.storeWrites, "delete", counters.deletes],
    [metrics.storeWrites, "compareAndSwap", counters.compareAndSwaps],
    [metrics.storeWrites, "compareAndDelete", counters.compareAndDeletes],
  ] as const) {
    family.child(action).value = succeeded + failed;
  }
}
