/**
 * Opens many TLS connections simultaneously, as happens after a proxy or a hundred nodes restart.
 * Runs in a separate process because the client side of a handshake costs as much as the server
 * side. Takes the port and the connection count as arguments, prints the elapsed milliseconds, and
 * exits.
 */

import { execFile } from "node:child_process";
import { once } from "node:events";
import { connect, type TLSSocket } from "node:tls";
import { fileURLToPath } from "node:url";
import { LoadError } from "../load-run.ts";

const ownPath = fileURLToPath(import.meta.url);

/** Resolves with the time until all handshakes have completed, in milliseconds. */
export function handshakeStorm(port: number, connections: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const args = [ownPath, String(port), String(connections)];
    execFile(process.execPath, args, (error, stdout, stderr) => {
      if (error !== null) reject(new LoadError(stderr.trim() || error.message));
      else resolve(Number(stdout));
    });
  });
}

async function main(port: number, connections: number): Promise<void> {
  const startMs = performance.now();
  const sockets = Array.from({ length: connections }, () =>
    connect({ host: "127.0.0.1", port, rejectUnauthorized: false, ALPNProtocols: ["h2"] }),
  );
  await Promise.all(sockets.map((socket: TLSSocket) => once(socket, "secureConnect")));
  process.stdout.write(String(performance.now() - startMs));
  for (const socket of sockets) socket.destroy();
}

if (process.argv[1] === ownPath) await main(Number(process.argv[2]), Number(process.argv[3]));
