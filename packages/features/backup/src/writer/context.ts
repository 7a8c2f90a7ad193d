/** What the parts of an archiver share. */

import type { Archive } from "../archive/archive.ts";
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
