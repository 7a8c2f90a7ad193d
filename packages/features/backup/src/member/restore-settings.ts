/** What `kvorum backup restore` needs, besides the URL, to read this member's archive. */

import { resolve } from "node:path";
import { configuredRegion, endpointOrigin } from "@kvorum/archive/settings";
import type { BackupSettings } from "../writer/protocol.ts";

/** The restore runs in another working directory than the member. */
const absolute = (path: string): string => path && resolve(path);

/** The credentials command is omitted, because its text may contain a secret. */
export function restoreSettingsOf(
  { location, s3, recipients, identityFile }: BackupSettings,
  environment: NodeJS.ProcessEnv,
) {
  const values = {
    endpoint: endpointOrigin(s3, environment),
    region: configuredRegion(s3, environment),
    "path-style": s3.isPathStyle ? "true" : "",
    "ca-file": absolute(s3.caFile),
    "credentials-file": absolute(s3.credentialsFile),
    "credentials-source": s3.credentialsSource,
  };
  const flags = Object.entries(location.kind === "s3" ? values : {})
    .filter(([, value]) => value !== "")
    .map(([name, value]) => `--backup-s3-${name}=${value}`);
  return { flags, encrypted: recipients.length > 0, identityFile: absolute(identityFile) };
}
