/** Host name resolution, separate from dialling. */
export { CachingResolver } from "./caching-resolver.ts";
export { listedNamesOfAddress, queryNamesOfAddress } from "./names-of-address.ts";
export { lookUpSrv, type SrvLookupOptions } from "./srv-lookup.ts";
export { namesBeyondHostsFile, type ResolveName, systemNames } from "./system-names.ts";
