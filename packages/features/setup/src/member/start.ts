import { reportEnforcement } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import { localKeyIds, serveMemberKeys } from "./member-keys.ts";
import { RevokedKeys } from "./revoked-keys.ts";

export function start(host: ExtensionHost): void {
  const revoked = new RevokedKeys(host);
  host.rejectCertificates(() => revoked.rule());
  const keyIds = localKeyIds(host.config);
  reportEnforcement(
    host,
    "revocations",
    () => revoked.enforcedRevision(),
    () => ({ keyIds: keyIds() }),
  );
  serveMemberKeys(host);
}

/** A connection that was accepted during startup may predate the revocations in the log. */
export async function checkBeforeServing(host: ExtensionHost): Promise<null> {
  await host.recheckConnections();
  return null;
}
