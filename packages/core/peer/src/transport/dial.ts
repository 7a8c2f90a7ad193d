/** Opens connections to peers, with separate timeouts for connecting and for the TLS handshake. */

import { connect, type Socket, type TcpNetConnectOpts } from "node:net";
import { connectTls, type TlsTarget, usableSource } from "@kvorum/net";
import type { TransportContext } from "./transport-context.ts";

/**
 * Starts a connection, and calls `onReady` once it may be written to. The caller must handle the
 * socket's `error` event.
 * @throws if TLS is not configured or the certificates are unreadable
 */
export function dial(
  context: TransportContext,
  target: TlsTarget,
  isTls: boolean,
  onReady: () => void,
): Socket {
  const { names, timers, tls } = context;
  const { host } = target;
  const localAddress = usableSource(context.localAddress, host);
  if (isTls && tls === null) throw new Error("no TLS is configured for peers");
  const route = {
    ...target,
    lookup: names.lookup,
    // Each connection tries only one address. The next connection tries the next address.
    autoSelectFamily: false,
    ...(localAddress === null ? {} : { localAddress }),
  };
  const onFailed = (): void => {
    if (host !== undefined) names.failed(host);
  };
  const onConnected = (): void => {
    timer.cancel();
    socket.off("error", onFailed);
    const address = socket.remoteAddress;
    if (host !== undefined && address !== undefined) names.worked(host, address);
    onReady();
  };
  const socket: Socket = isTls
    ? connectTls(route, tls!(), onConnected)
    : connect(route as TcpNetConnectOpts, onConnected);
  const failAfter = (delayMs: number, reason: string) =>
    timers.after(delayMs, () => socket.destroy(new Error(reason)));
  let timer = failAfter(context.dialTimeoutMs, "dial timeout");
  if (isTls) {
    socket.once("connect", () => {
      timer.cancel();
      timer = failAfter(context.limits.handshakeTimeoutMs, "TLS handshake timeout");
    });
  }
  socket.once("error", onFailed).once("close", () => timer.cancel());
  context.track(socket);
  return socket.setNoDelay(true);
}
