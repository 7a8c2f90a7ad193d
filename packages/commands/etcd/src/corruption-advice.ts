import { shellWord } from "@kvorum/base";
import type { ServerConfig } from "@kvorum/server";
import { corruptionOf } from "@kvorum/storage";

/** Log fields that tell the operator how to recover from corrupt data. Empty for other errors. */
export function corruptionAdvice(
  error: unknown,
  { dataDir, walDir }: ServerConfig,
): { readonly [field: string]: string } {
  const corruption = corruptionOf(error);
  if (corruption === null) return {};
  const wal = walDir === "" ? "" : ` --wal-dir ${shellWord(walDir)}`;
  return {
    "corrupt-file": corruption.file,
    hint: `check the disk, and do not delete any file. To see the plan that loses least, run: kvorum repair --data-dir ${shellWord(dataDir)}${wal}`,
  };
}
