/**
 * Serves DNS over UDP. libuv reads at most 32 datagrams per event-loop iteration, so a flood cannot
 * block the event loop.
 */

import { createSocket, type RemoteInfo } from "node:dgram";
import { once } from "node:events";
import { isIP } from "node:net";
import { MAX_UDP_QUEUE_BYTES, UDP_RECEIVE_BUFFER_BYTES } from "../limits.ts";
import type { Listener, ListenerOptions } from "./listener.ts";

/** @throws the system error, such as EADDRINUSE. */
export async function listenUdp({
  host,
  port,
  respond,
  onDropped,
}: ListenerOptions): Promise<Listener> {
  const family = isIP(host);
  const socket = createSocket({
    type: family === 6 ? "udp6" : "udp4",
    // Every destination is an IP address. The default lookup would defer each send.
    lookup: (address, _options, callback) => callback(null, address, family),
  });
  let isClosed = false;
  const send = (response: Buffer, client: RemoteInfo): void => {
    if (!isClosed) socket.send(response, client.port, client.address);
  };
  socket.on("message", (query, client) => {
    // No reply can be sent to port 0.
    const canSend = client.port !== 0 && socket.getSendQueueSize() < MAX_UDP_QUEUE_BYTES;
    const response = canSend ? respond(query, client.address) : null;
    if (response === null) onDropped();
    else if (response instanceof Promise)
      void response.then((forwarded) => send(forwarded, client));
    else send(response, client);
  });
  const listening = once(socket, "listening");
  socket.bind(port, host);
  try {
    await listening;
  } catch (error) {
    socket.close();
    throw error;
  }
  // An error in sending or receiving affects only one datagram.
  socket.on("error", onDropped);
  try {
    socket.setRecvBufferSize(UDP_RECEIVE_BUFFER_BYTES);
  } catch {
    // Linux silently caps an excessive size, but macOS rejects it. The default size still works.
  }
  return {
    port: socket.address().port,
    close() {
      isClosed = true;
      return new Promise((resolve) => socket.close(resolve));
    },
  };
}
