/** The parts of a recovery plan that are the same for running and for stopped survivors. */

import { clusterOf, findRestorePoint, hasArchive, isUsable, withArchive } from "@kvorum/archive";
import { CommandError } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";

export const RISKS = [
  "Recover only one member: a second one would become a separate cluster.",
  "Writes that only the lost members held are lost, so a lock can have two holders.",
  "Keep clients away from the old members: if they are only partitioned, they still accept writes.",
  "Wipe their data before they can start again: a majority of them would form a second cluster.",
];

/** Follows the steps that name a member's flags. */
export const CONFIG_FILE_STEP =
  "If a member uses --config-file, as after 'kvorum init', put these settings in that file, because it ignores flags.";

/** @param url - a client URL of the survivor, quoted for a shell. */
export const stepsAfterRecovery = (url: string): string[] => [
  "Start the recovered member with its usual flags.",
  `On each other host, move the old data away, and start the member with: --join ${url}`,
  "With TLS or authentication, also give those members --join-cacert, and --join-cert or --join-user.",
  CONFIG_FILE_STEP,
];

export const numbered = (steps: readonly string[]): string[] =>
  steps.map((step, i) => `  ${i + 1}. ${step}`);

/**
 * Compares the archive with a survivor. An unavailable archive is reported, but is not an error,
 * because it may have been lost with the other members.
 * @param clusterId - null if it is unknown.
 */
export async function compareArchive(
  session: Session,
  clusterId: string | null,
  lastIndex: number,
): Promise<{ readonly isNewer: boolean | null; readonly summary: string }> {
  if (!hasArchive(session)) return { isNewer: null, summary: "not compared; pass --from" };
  try {
    const { chain } = await withArchive(
      session,
      async (archive) => {
        const chains = (await archive.chains()).filter((one) =>
          isUsable(one)
            ? clusterId === null || clusterOf(one) === clusterId
            : one.unreadable.length > 0,
        );
        return findRestorePoint(archive, chains, { kind: "latest" }, "");
      },
      { decrypts: false },
    );
    const { index } = chain.end;
    return index > lastIndex
      ? {
          isNewer: true,
          summary: `NEWER than the survivor, at index ${index}; 'kvorum backup restore' would lose fewer writes`,
        }
      : { isNewer: false, summary: `not newer than the survivor, at index ${index}` };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { isNewer: null, summary: `not compared: ${error.message.split("\n")[0]}` };
  }
}
