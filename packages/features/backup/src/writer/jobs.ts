/**
 * Jobs that load a whole store. Each job runs in a separate process, so that it does not delay
 * segment writes and its memory is freed afterwards.
 */

import { BackupError } from "@kvorum/archive";
import { verifyChain } from "../verify/verify.ts";
import { verifyReplacement } from "../verify/verify-replacement.ts";
import type { JobEnvironment } from "./environment.ts";
import type { BackupSettings, JobCalls, MemberFacts } from "./protocol.ts";
import { uploadFull } from "./upload-full.ts";

export function openJobs(environment: JobEnvironment): JobCalls {
  const { clock, openArchive } = environment;
  const load: JobEnvironment["load"] = (options) =>
    environment.load({ ...options, sharesDisk: true });
  const contextOf = async (settings: BackupSettings, member: MemberFacts) => ({
    archive: await openArchive(settings, member),
    workDirectory: member.workDirectory,
    load,
    prefetchCount: environment.prefetchCount,
  });
  return {
    async full(settings, member, upload) {
      return uploadFull(environment, await openArchive(settings, member), upload);
    },

    async verify(settings, member, chainName) {
      const context = await contextOf(settings, member);
      const chains = await context.archive.chains();
      const chain = chains.find(({ name }) => name === chainName);
      if (chain === undefined) throw new BackupError(`chain ${chainName} is missing`);
      return verifyChain(context, chain, { nowMs: clock.wallMs(), chains, fullsCount: 2 });
    },

    async verifyReplacement(settings, member, full) {
      const depth = settings.verifyIntervalMs > 0 ? "replay" : "checksums";
      return verifyReplacement(await contextOf(settings, member), full, depth);
    },
  };
}
