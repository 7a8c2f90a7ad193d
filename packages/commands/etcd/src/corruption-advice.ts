import { CorruptionError } from "@kvorum/base";

/** Log fields that tell the operator how to recover from corrupt data. Empty for other errors. */
export function corruptionAdvice(error: unknown): { readonly [field: string]: string } {
  if (!(error instanceof CorruptionError)) return {};
  return {
    "corrupt-file": error.file,
    hint:
      "check the disk and move the data directory away. If the other members have a quorum, run " +
      "'etcdctl member remove' and 'etcdctl member add' for this member and start it with an empty " +
      "data directory. Otherwise run 'etcdutl snapshot restore' with a backup",
  };
}
