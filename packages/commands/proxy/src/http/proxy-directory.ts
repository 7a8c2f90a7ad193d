/**
 * The proxy's persistent state, which is the file `proxy/cluster` in its data directory. The file
 * stores the members' last known peer URLs. After a restart, these URLs take precedence over the
 * configuration.
 */

import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Whether the data directory has been used by a proxy and never by a member. */
export function isProxyDirectory(dataDir: string): boolean {
  let names: readonly string[];
  try {
    names = readdirSync(dataDir);
  } catch {
    return false;
  }
  return names.includes("proxy") && !names.includes("member");
}

/**
 * Returns the stored peer URLs, or null if there are none.
 *
 * @throws Error if the file is malformed.
 */
export function readPeerUrls(dataDir: string): readonly string[] | null {
  const path = pathOf(dataDir);
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
  // A power failure can leave the file empty.
  if (text === "") return null;
  let urls: unknown;
  try {
    urls = (JSON.parse(text) as { PeerURLs?: unknown } | null)?.PeerURLs;
  } catch {
    // Reported below.
  }
  if (!Array.isArray(urls) || urls.some((url) => typeof url !== "string")) {
    throw new Error(`${path} does not contain valid peer URLs`);
  }
  return urls as string[];
}

export function writePeerUrls(dataDir: string, urls: readonly string[]): void {
  const path = pathOf(dataDir);
  mkdirSync(join(dataDir, "proxy"), { recursive: true, mode: 0o700 });
  writeFileSync(`${path}.tmp`, JSON.stringify({ PeerURLs: urls }), { mode: 0o600 });
  renameSync(`${path}.tmp`, path);
}

function pathOf(dataDir: string): string {
  return join(dataDir, "proxy", "cluster");
}
