/** Identifies an agent's installation, so that drains survive a reboot but not a reinstallation. */

import { hash, randomUUID } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Log } from "./retry.ts";

const MACHINE_ID_PATHS = ["/etc/machine-id", "/var/lib/dbus/machine-id"];

/**
 * Derives the ID from Consul's node ID, else from the machine ID, else from the node's name alone.
 * The result is a hash, because a machine ID must not be published.
 *
 * @param dataDir - Consul's `data_dir`, or empty.
 */
export function installationId(
  node: string,
  dataDir: string,
  log: Log,
  machineIdPaths = MACHINE_ID_PATHS,
): string {
  const attempt = (read: () => string): string => {
    try {
      return read();
    } catch (error) {
      log(
        `cannot use this file to recognize the host after a restart: ${(error as Error).message}`,
      );
      return "";
    }
  };
  let id = dataDir === "" ? "" : attempt(() => consulNodeId(dataDir));
  // An image that has not booted yet has an empty file, or the word "uninitialized".
  for (const path of machineIdPaths)
    id ||= /^[\da-f]{32}$/.exec(attempt(() => readId(path)))?.[0] ?? "";
  return hash("sha256", `kvorum agent\n${node}\n${id}`).slice(0, 32);
}

/** Like Consul, creates the file if it is missing. */
function consulNodeId(dataDir: string): string {
  const path = join(dataDir, "node-id");
  if (readId(path) === "") {
    mkdirSync(dataDir, { recursive: true });
    writeFileSync(path, randomUUID());
  }
  return readId(path);
}

function readId(path: string): string {
  try {
    return readFileSync(path, "utf8").trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw error;
  }
}
