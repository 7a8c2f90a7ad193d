/** Compares the revocations in the directory of `kvorum init` with those in the cluster. */

import { join } from "node:path";
import {
  keyFilesIn,
  REVOKED_KEYS_FOLDER,
  readRecords,
  type Session,
  usesCaOf,
} from "@kvorum/feature-kit/command";
import type { Evidence } from "../../evidence/evidence.ts";
import type { MemberProbe } from "./member-probe.ts";

export async function unstoredRevocations(
  session: Session,
  probe: MemberProbe | undefined,
): Promise<Evidence["unstoredRevocations"]> {
  const directory = session.flags.string("dir");
  const recorded = keyFilesIn(join(directory, REVOKED_KEYS_FOLDER));
  if (recorded.length === 0) return [];
  // The default directory may belong to another cluster.
  const tls = (await session.connection()).tls?.() ?? {};
  if (!session.flags.isChanged("dir") && !usesCaOf(directory, tls)) return [];
  const stored = await probe?.attempt(({ client }) => readRecords(client, "revocations"));
  if (!stored) return null;
  return recorded
    .filter(({ keyId }) => !stored.includes(keyId))
    .map(({ name, path }) => ({ name, path }));
}
