/**
 * Prints a note that identifies this tool as Kvorum's, because another tool with the same name may
 * be on the PATH.
 */

import { KVORUM_COMMIT, KVORUM_VERSION } from "@kvorum/base";
import type { Terminal } from "./terminal.ts";

/** Writes only to an interactive terminal, because scripts expect exactly the output of etcd's tools. */
export function writeProductNote(terminal: Terminal): void {
  if (terminal.isInteractive !== true) return;
  const commit = KVORUM_COMMIT === null ? "" : ` (commit ${KVORUM_COMMIT})`;
  terminal.writeError(`This is Kvorum ${KVORUM_VERSION}${commit}.\n`);
}
