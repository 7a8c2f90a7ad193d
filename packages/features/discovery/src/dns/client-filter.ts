/** Decides which client addresses may query (`--dns-allow`). */

import { BlockList, isIP } from "node:net";
import { MAX_CACHED_CLIENTS } from "./limits.ts";
import type { Network } from "./settings.ts";

/** An IPv4-mapped IPv6 address matches the IPv4 networks. */
export function clientFilter(networks: readonly Network[]): (address: string) => boolean {
  const list = new BlockList();
  for (const { address, prefixLength } of networks) {
    list.addSubnet(address, prefixLength, familyOf(address));
  }
  // Cache the results, because each check allocates a native object, which is expensive compared to
  // the rest of a query.
  const results = new Map<string, boolean>();
  return (address) => {
    let isAllowed = results.get(address);
    if (isAllowed === undefined) {
      isAllowed = list.check(address.replace(/%.*/, ""), familyOf(address));
      if (results.size >= MAX_CACHED_CLIENTS) results.clear();
      results.set(address, isAllowed);
    }
    return isAllowed;
  };
}

const familyOf = (address: string) => (isIP(address) === 6 ? "ipv6" : "ipv4");
