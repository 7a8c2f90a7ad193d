/**
 * Removes stale Unix socket files. A killed process leaves its socket file behind, which prevents
 * listening on that path again. etcd removes any file at the path, but this module removes only
 * sockets that have no listener.
 */

import { lstatSync, rmSync } from "node:fs";
import { connect } from "node:net";

/** Resolves when the socket file has been removed or is found to be in use. */
export async function removeStaleSocket(path: string): Promise<void> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return;
  const code = await new Promise<string | undefined>((resolve) => {
    const socket = connect({ path }, () => {
      socket.destroy();
      resolve(undefined);
    });
    socket.on("error", (error: NodeJS.ErrnoException) => resolve(error.code));
  });
  if (code === "ECONNREFUSED") rmSync(path, { force: true });
}
