import type { ServerResponse } from "node:http";

/**
 * Closes the connection so that the client does not mistake a partial body for a complete one. An
 * HTTP/1.0 stream has no final chunk that the client could miss, so it needs a TCP reset.
 */
export function abortResponse(response: ServerResponse): void {
  const { socket, httpVersion } = response.req;
  // Node.js cannot reset a TLS socket, a Unix socket, or a socket that is shutting down.
  const canReset = socket.writable && socket.remotePort !== undefined && !("encrypted" in socket);
  if (httpVersion === "1.0" && response.headersSent && canReset) socket.resetAndDestroy();
  else socket.destroy();
}
