import type { LeaseSession } from "@kvorum/transport";

/**
 * Calls `giveBack` to release whatever is held under the lease. Skips the call if the lease is
 * already lost, because there is then nothing to release and the member may be unresponsive.
 * @throws any error from `giveBack`
 */
export async function unlessLost(
  lease: LeaseSession,
  giveBack: () => Promise<unknown>,
): Promise<void> {
  const isLost = await Promise.race([
    lease.lost.then(() => true),
    new Promise<boolean>((resolve) => setImmediate(resolve, false)),
  ]);
  if (!isLost) await giveBack();
}
