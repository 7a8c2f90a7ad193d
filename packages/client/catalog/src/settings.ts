/** What a member needs to check its flags. This entry point keeps the rest out of its startup. */

export { type HostPort, parseAddress } from "./model/address.ts";
export {
  type CatalogLayout,
  DEFAULT_DATACENTER,
  DEFAULT_LISTING_PREFIX,
  layoutProblem,
} from "./model/keys.ts";
