/** The list of scenarios. */

import { backupScenario } from "./scenarios/backup.ts";
import { capacityScenarios } from "./scenarios/capacity.ts";
import { catchUpScenarios } from "./scenarios/catch-up.ts";
import { clientLibrariesScenario } from "./scenarios/client-libraries.ts";
import { consoleScenario } from "./scenarios/console.ts";
import { backgroundDiskScenarios } from "./scenarios/disks/background-work.ts";
import { everydayDiskScenarios } from "./scenarios/disks/everyday.ts";
import { distanceScenarios } from "./scenarios/distance.ts";
import { dnsScenarios } from "./scenarios/dns.ts";
import { everydayScenarios } from "./scenarios/everyday.ts";
import { failoverScenario } from "./scenarios/failover.ts";
import { featureOverheadScenarios } from "./scenarios/feature-overhead.ts";
import { callerScenarios } from "./scenarios/first-callers.ts";
import { floodScenario } from "./scenarios/flood.ts";
import { goClientRangeScenario } from "./scenarios/go-client-range.ts";
import { growthScenario } from "./scenarios/growth.ts";
import { grpcProxyScenario } from "./scenarios/grpc-proxy.ts";
import { idleScenario } from "./scenarios/idle.ts";
import { isolatedMemberScenario } from "./scenarios/isolated-member.ts";
import { keyFilesScenario } from "./scenarios/key-files.ts";
import { controlPlaneScenarios } from "./scenarios/kubernetes/control-plane.ts";
import { kubeApiserverScenario } from "./scenarios/kubernetes/object-creation.ts";
import { kubernetesMixScenario } from "./scenarios/kubernetes-mix.ts";
import { largeReadScenarios } from "./scenarios/large-reads.ts";
import { largeStoreScenarios } from "./scenarios/large-store.ts";
import { largeStoreSoakScenario } from "./scenarios/large-store-soak.ts";
import { longWorkScenario } from "./scenarios/long-work.ts";
import { lostLeaderScenarios } from "./scenarios/lost-leader.ts";
import { manyLeasesScenarios } from "./scenarios/many-leases.ts";
import { memberCountScenarios } from "./scenarios/member-counts.ts";
import { memoryScenario } from "./scenarios/memory.ts";
import { mutualTlsScenarios } from "./scenarios/mutual-tls.ts";
import { plainApiScenarios } from "./scenarios/plain-api.ts";
import type { Scenario } from "./scenarios/scenario.ts";
import { slowDiskScenarios } from "./scenarios/slow-disk.ts";
import { stalledDiskScenarios } from "./scenarios/stalled-disk.ts";
import { startScenario } from "./scenarios/start.ts";
import { stormRecoveryScenarios } from "./scenarios/storm-recovery.ts";
import { tlsStormScenario } from "./scenarios/tls-storm.ts";
import { writeOverloadScenarios } from "./scenarios/write-overload.ts";
import { surveyScenarios } from "./survey/all-suites.ts";
import { recoveryScenarios } from "./survey/recovery.ts";

export const allScenarios: readonly Scenario[] = [
  ...capacityScenarios,
  ...everydayScenarios,
  ...controlPlaneScenarios,
  ...mutualTlsScenarios,
  goClientRangeScenario,
  idleScenario,
  ...catchUpScenarios,
  ...recoveryScenarios,
  memoryScenario,
  ...slowDiskScenarios,
  ...lostLeaderScenarios,
  ...stalledDiskScenarios,
  ...everydayDiskScenarios,
  ...backgroundDiskScenarios,
  ...memberCountScenarios,
  startScenario,
  failoverScenario,
  isolatedMemberScenario,
  ...distanceScenarios,
  ...callerScenarios,
  grpcProxyScenario,
  clientLibrariesScenario,
  ...largeReadScenarios,
  longWorkScenario,
  floodScenario,
  ...manyLeasesScenarios,
  ...dnsScenarios,
  backupScenario,
  growthScenario,
  ...largeStoreScenarios,
  largeStoreSoakScenario,
  ...plainApiScenarios,
  consoleScenario,
  keyFilesScenario,
  ...featureOverheadScenarios,
  tlsStormScenario,
  ...stormRecoveryScenarios,
  ...writeOverloadScenarios,
  kubernetesMixScenario,
  kubeApiserverScenario,
  ...surveyScenarios,
];
