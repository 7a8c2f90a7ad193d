/** The list of scenarios. */

import { backupScenario } from "./backup.ts";
import { catchUpScenarios } from "./catch-up.ts";
import { clientLibrariesScenario } from "./client-libraries.ts";
import { consoleScenario } from "./console.ts";
import { backgroundDiskScenarios } from "./disks/background-work.ts";
import { everydayDiskScenarios } from "./disks/everyday.ts";
import { distanceScenarios } from "./distance.ts";
import { dnsScenarios } from "./dns.ts";
import { everydayScenarios } from "./everyday.ts";
import { failoverScenario } from "./failover.ts";
import { featureOverheadScenarios } from "./feature-overhead.ts";
import { callerScenarios } from "./first-callers.ts";
import { floodScenario } from "./flood.ts";
import { goClientRangeScenario } from "./go-client-range.ts";
import { growthScenario } from "./growth.ts";
import { grpcProxyScenario } from "./grpc-proxy.ts";
import { idleScenario } from "./idle.ts";
import { isolatedMemberScenario } from "./isolated-member.ts";
import { keyFilesScenario } from "./key-files.ts";
import { controlPlaneScenarios } from "./kubernetes/control-plane.ts";
import { kubeApiserverScenario } from "./kubernetes/object-creation.ts";
import { kubernetesMixScenario } from "./kubernetes-mix.ts";
import { largeReadScenarios } from "./large-reads.ts";
import { largeStoreScenarios } from "./large-store.ts";
import { largeStoreSoakScenario } from "./large-store-soak.ts";
import { longWorkScenario } from "./long-work.ts";
import { lostLeaderScenarios } from "./lost-leader.ts";
import { manyLeasesScenarios } from "./many-leases.ts";
import { memberCountScenarios } from "./member-counts.ts";
import { memoryScenario } from "./memory.ts";
import { mutualTlsScenarios } from "./mutual-tls.ts";
import { plainApiScenarios } from "./plain-api.ts";
import type { Scenario } from "./scenario.ts";
import { slowDiskScenarios } from "./slow-disk.ts";
import { stalledDiskScenarios } from "./stalled-disk.ts";
import { startScenario } from "./start.ts";
import { stormRecoveryScenarios } from "./storm-recovery.ts";
import { tlsStormScenario } from "./tls-storm.ts";
import { writeOverloadScenarios } from "./write-overload.ts";

export const allScenarios: readonly Scenario[] = [
  ...everydayScenarios,
  ...controlPlaneScenarios,
  ...mutualTlsScenarios,
  goClientRangeScenario,
  idleScenario,
  ...catchUpScenarios,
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
];
