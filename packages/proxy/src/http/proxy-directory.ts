/**
 * What a proxy remembers of the cluster, `proxy/cluster` in its data directory: the members' peer
 * URLs as it last saw them, which count more than its settings after a restart.
 */

import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** A process lived here as a proxy, and never as a member. */
export function isProxyDirectory(dataDir: string): boolean {
  let names: readonly string[];
  try {
    names = readdirSync(dataDir);
  } catch {
    return false;
  }
  return names.includes("proxy") && !names.includes("member");
}

/** Null where nothing is remembered. @throws Error where the file cannot be understood. */
export function readPeerUrls(dataDir: string): readonly string[] | null {
  const path = pathOf(dataDir);
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
  // As a power failure can leave it.
  if (text === "") return null;
  let urls: unknown;
  try {
    urls = (JSON.parse(text) as { PeerURLs?: unknown } | null)?.PeerURLs;
  } catch {
    // Told below.
  }
  if (!Array.isArray(urls) || urls.some((url) => typeof url !== "string")) {
    throw new Error(`${path} does not hold the peer URLs of a cluster`);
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
