/** What the parts of an archiver share. */

import { type Archive, type Chain, clusterOf, isUsable, type UsableChain } from "@kvorum/archive";
import type { ArchiveClock } from "./archive-clock.ts";
import type { ArchiverEnvironment } from "./environment.ts";
import type { BackupSettings, MemberCalls, MemberFacts } from "./protocol.ts";
import type { Remote } from "./rpc.ts";

export interface WriterContext {
  readonly environment: ArchiverEnvironment;
  readonly calls: Remote<MemberCalls>;
  readonly archive: Archive;
  readonly archiveClock: ArchiveClock;
  readonly settings: BackupSettings;
  readonly member: MemberFacts;
}

/** The directory exists only while `work` runs, because a job that is killed leaves files behind. */
export async function withWorkDirectory<Result>(
  { environment: { fileSystem }, member }: WriterContext,
  work: () => Promise<Result>,
): Promise<Result> {
  fileSystem.makeDirectory(member.workDirectory);
  try {
    return await work();
  } finally {
    fileSystem.removeTree(member.workDirectory);
  }
}

/** Returns the chains to which this member may write. In a directory, each member has its own. */
export function ownChains(
  { member, settings }: WriterContext,
  chains: readonly Chain[],
): UsableChain[] {
  const isShared = settings.location.kind === "s3";
  return chains
    .filter(isUsable)
    .filter((chain) => clusterOf(chain) === member.clusterId)
    .filter(({ fulls }) => isShared || fulls[0].memberId === member.memberId);
}
