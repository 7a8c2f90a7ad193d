/** The shell code that applies shared settings on a member's host. */

import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { shellWord } from "@kvorum/base";
import { CONFIG_FILE, INSTALL_DIR, STATE_DIR, UNIT_FILE } from "../cluster/layout.ts";
import type { Settings } from "../cluster/shared-settings.ts";

export const UNITS = "/etc/systemd/system";

/** Returns the lines that make the directories of backups and logs writable for the systemd unit. */
export function writableDirectoryCommands(values: Settings): string {
  const paths = (key: string) => [values[key] ?? []].flat().map(String);
  const directories = {
    backup: paths("backup-url")
      .filter((url) => url.startsWith("file:"))
      .map((url) => fileURLToPath(url)),
    "backup-work": paths("backup-work-dir"),
    // The member creates the WAL directory under another name, and then renames it.
    wal: paths("wal-dir").map(dirname),
    audit: paths("audit-log-path").map(dirname),
    log: paths("log-outputs").flatMap((list) => list.split(",").map(dirname)),
  };
  return Object.entries(directories)
    .flatMap(([name, list]) =>
      list
        .filter((path) => path.startsWith("/") && !/^\/dev(\/|$)/.test(path))
        .map((path) => resolve(path))
        .filter((path) => !`${path}/`.startsWith(`${STATE_DIR}/`))
        .map((path, index) => writableDirectory(`${name}${index || ""}`, path)),
    )
    .join("");
}

function writableDirectory(name: string, path: string): string {
  const setting = `ReadWritePaths=${JSON.stringify(path.replaceAll("%", "%%"))}`;
  return `directory=${shellWord(path)}
[ -d "$directory" ] || install -d -o etcd -m 700 "$directory"
runuser -u etcd -- test -w "$directory" || echo "Warning: give the user etcd write access to $directory" >&2
mkdir -p ${UNITS}/${UNIT_FILE}.d
printf '%s\\n' '[Service]' ${shellWord(setting)} > ${UNITS}/${UNIT_FILE}.d/${name}.conf
`;
}

/**
 * Returns the script that copies `keys` from the folder's configuration file to the installed one.
 * It does not replace that file, which may have been edited on the host.
 */
export function settingsScript(update: {
  readonly keys: readonly string[];
  readonly values: Settings;
  readonly files: readonly string[];
}): string {
  const installed = `${INSTALL_DIR}/${CONFIG_FILE}`;
  const files = update.files.map(
    (name) => `install -o etcd -m 600 ${shellWord(`./${name}`)} ${INSTALL_DIR}\n`,
  );
  return `#!/bin/sh
# Applies the cluster's shared settings, and restarts the member if it runs. Run it as root on the member's host.
set -eu
cd "$(dirname "$0")"
PATH=$PATH:/usr/sbin

# Prints the top-level entries of a file that are shared (1), or those that are not (0).
entries() {
  awk -v wanted="$1" -v keys=${shellWord(` ${update.keys.join(" ")} `)} '
    /^[A-Za-z"]/ { key = tolower($0); sub(/ *:.*/, "", key); gsub(/"/, "", key); shared = index(keys, " " key " ") > 0 }
    /^(#|$)/ { if (!wanted) print; next }
    shared == wanted' "$2"
}
entries 0 ${installed} > merged.yml
entries 1 ${CONFIG_FILE} >> merged.yml

${files.join("")}${writableDirectoryCommands(update.values)}install --backup -o etcd -m 600 merged.yml ${installed}
systemctl daemon-reload
systemctl try-restart etcd || {
  echo "Error: the member did not start; see journalctl -u etcd. Its previous settings are in ${installed}~" >&2
  exit 1
}
`;
}
