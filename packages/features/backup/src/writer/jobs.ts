/**
 * Jobs that load a whole store. Each job runs in a separate process, so that it does not delay
 * segment writes and its memory is freed afterwards.
 */

import { BackupError } from "../errors.ts";
import type { Manifest } from "../format/metadata.ts";
import { verifyChain } from "../replay/verify.ts";
import { verifyReplacement } from "../replay/verify-replacement.ts";
import { startProcess } from "./child-process.ts";
import { openArchive } from "./open-archive.ts";
import type { BackupSettings, MemberFacts } from "./protocol.ts";
import type { Remote } from "./rpc.ts";
import { type FullUpload, uploadFull } from "./upload-full.ts";

export const jobs = {
  async full(settings: BackupSettings, member: MemberFacts, upload: FullUpload) {
    return uploadFull(await openArchive(settings, member), upload);
  },

  /** Verifies the two newest full snapshots, and the log from the older one to the chain's end. */
  async verify(settings: BackupSettings, member: MemberFacts, chainName: string) {
    const archive = await openArchive(settings, member);
    const chain = (await archive.chains()).find(({ name }) => name === chainName);
    if (chain === undefined) throw new BackupError(`chain ${chainName} is missing`);
    const context = { archive, workDirectory: member.workDirectory };
    return verifyChain(context, chain, { nowMs: Date.now(), fullsCount: 2 });
  },

  async verifyReplacement(settings: BackupSettings, member: MemberFacts, full: Manifest) {
    const archive = await openArchive(settings, member);
    const depth = settings.verifyIntervalMs > 0 ? "replay" : "checksums";
    await verifyReplacement({ archive, workDirectory: member.workDirectory }, full, depth);
  },
};

export async function runJob<Result>(
  priority: "normal" | "low",
  call: (remote: Remote<typeof jobs>) => Promise<Result>,
) {
  const child = startProcess<typeof jobs>("job", {}, priority);
  try {
    return await call(child.calls);
  } finally {
    child.kill();
    await child.exited;
  }
}
