/** Translates advice about flags for a member that has a configuration file, and so ignores them. */

import type { Finding } from "./rule.ts";

/** The member's flags that advice mentions in prose. Other flags there belong to client commands. */
const ADVISED_FLAGS =
  /(?<=--)(advertise-client-urls|auto-[a-z-]+|election-timeout|limits-file|quota-backend-bytes|wal-dir)\b/g;

export function withFileKeys(finding: Finding): Finding {
  const inCommands = finding.commands
    .filter((command) => command.startsWith("etcd "))
    .flatMap((command) => command.match(/(?<= --)[a-z-]+/g) ?? []);
  const keys = [...new Set([...(finding.advice.match(ADVISED_FLAGS) ?? []), ...inCommands])];
  if (keys.length === 0) return finding;
  const which = `${keys.length === 1 ? "key" : "keys"} ${keys.join(", ")}`;
  // Unlike --join-replace, that command also revokes the old keys, and creates the user that joins.
  const alternative = keys.includes("join-replace")
    ? " In a cluster from kvorum init, run kvorum member replace NAME instead."
    : "";
  const advice = `${finding.advice} A member with a configuration file ignores flags; set the ${which} in that file.${alternative}`;
  return { ...finding, advice };
}
