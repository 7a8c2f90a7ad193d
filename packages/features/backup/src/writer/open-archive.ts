import { Archive, checkRecipients, openDestination, readIdentities } from "@kvorum/archive";
import type { BackupSettings, MemberFacts } from "./protocol.ts";

/** Validates a member's settings without accessing the archive. Rejects with a BackupError. */
export async function openArchive(
  settings: BackupSettings,
  member?: MemberFacts,
): Promise<Archive> {
  const { location, s3, recipients, identityFile } = settings;
  await checkRecipients(recipients);
  const identities = identityFile === "" ? [] : await readIdentities(identityFile);
  const memberDirectories = member === undefined ? [] : [member.walDirectory, member.snapDirectory];
  const environment = process.env;
  return new Archive(
    await openDestination({ location, s3, environment, memberDirectories }),
    identities,
  );
}
