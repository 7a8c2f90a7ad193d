/** Reverse lookups through the hosts file and DNS. Neither kind of lookup uses the thread pool. */

import { Resolver } from "node:dns/promises";
import { QUERY_TIMEOUT_MS, QUERY_TRIES } from "./limits.ts";
import { hostsNames } from "./resolver-files.ts";
import { HOSTS_FILE, readNamesFile } from "./system-names.ts";

/** Returns the names that the hosts file lists for `address`, or an empty list. */
export function listedNamesOfAddress(address: string): readonly string[] {
  return hostsNames(readNamesFile(HOSTS_FILE) ?? "", address);
}

/** Performs a reverse DNS lookup. Rejects if the address has no name or the signal is aborted. */
export async function queryNamesOfAddress(
  address: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  signal.throwIfAborted();
  // Use one resolver per query, so that it re-reads the system configuration and can be cancelled
  // separately.
  const resolver = new Resolver({ timeout: QUERY_TIMEOUT_MS, tries: QUERY_TRIES });
  const cancel = (): void => resolver.cancel();
  signal.addEventListener("abort", cancel);
  try {
    return await resolver.reverse(address);
  } finally {
    signal.removeEventListener("abort", cancel);
  }
}
