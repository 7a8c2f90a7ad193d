/** Decides whether a connection can be bound to a configured source address. */

import { hostInterfaces } from "@kvorum/base/host";
import { canonicalIp } from "./x509/general-names.ts";

/**
 * Returns null if the host does not have the address, as behind NAT, so that the kernel chooses one.
 * Call it for each connection, because an address can be assigned later.
 */
export function usableSource(address: string | null, interfaces = hostInterfaces): string | null {
  // The loopback interface has all of 127.0.0.0/8, but lists only one address.
  if (address === null || address.startsWith("127.")) return address;
  const assigned = Object.values(interfaces()).flatMap((list) => list ?? []);
  const isAssigned = assigned.some((one) => canonicalIp(one.address) === canonicalIp(address));
  // The list is empty if the process may not read it.
  return isAssigned || assigned.length === 0 ? address : null;
}
