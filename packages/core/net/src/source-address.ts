/** Decides whether a connection can be bound to a configured source address. */

import { isIP } from "node:net";
import { hostInterfaces } from "@kvorum/base/host";
import { canonicalIp } from "./x509/general-names.ts";

/**
 * Returns null, so that the kernel chooses the source, if the host does not have the address, as
 * behind NAT, or if `destination` is an IP address of the other family. Call it for each connection,
 * because an address can be assigned later.
 */
export function usableSource(
  address: string | null,
  destination = "",
  { probe = isLocal, interfaces = hostInterfaces } = {},
): string | null {
  if (address === null) return null;
  if (isIP(destination) !== 0 && isIP(destination) !== isIP(address)) return null;
  return (probe(address) ?? isListed(address, interfaces)) ? address : null;
}

/** A last resort, because listing the thousands of addresses of a Kubernetes node is slow. */
function isListed(address: string, interfaces: typeof hostInterfaces): boolean {
  const listed = Object.values(interfaces()).flatMap((list) => list ?? []);
  // The list is empty if the process may not read it.
  if (listed.length === 0) return true;
  return listed.some((one) => canonicalIp(one.address) === canonicalIp(address));
}

/**
 * Whether the host has the address, or null if the check is inconclusive. It connects a UDP socket
 * from the address to itself, which sends nothing. A bind alone would succeed for any address under
 * `ip_nonlocal_bind`.
 */
function isLocal(address: string): boolean | null {
  const family = isIP(address);
  const socket = process.getBuiltinModule("node:dgram").createSocket({
    type: family === 6 ? "udp6" : "udp4",
    // With a synchronous lookup, bind() and connect() are synchronous too.
    lookup: (_name, _options, found) => found(null, address, family),
  });
  let isAbsent = false;
  // After an error the socket is not connected, so remoteAddress() throws.
  socket.on("error", ({ code }: NodeJS.ErrnoException) => {
    isAbsent = code === "EADDRNOTAVAIL";
  });
  try {
    socket.bind({ address, exclusive: true }, () => socket.connect(socket.address().port, address));
    socket.remoteAddress();
    return true;
  } catch {
    return isAbsent ? false : null;
  } finally {
    socket.close();
  }
}
