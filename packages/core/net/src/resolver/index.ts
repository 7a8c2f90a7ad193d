/** Host name resolution that is independent of the code that opens connections. */
export { CachingResolver } from "./caching-resolver.ts";
export { listedNamesOfAddress, queryNamesOfAddress } from "./names-of-address.ts";
export { lookUpSrv, type SrvLookupOptions } from "./srv-lookup.ts";
export { namesBeyondHostsFile, type ResolveName, systemNames } from "./system-names.ts";
