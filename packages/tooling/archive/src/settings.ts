/** The part of the package that a member loads. It has no S3 client and no replay. */

export type { ChainSummary, FullSummary } from "./archive/summary.ts";
export {
  configuredRegion,
  DEFAULT_S3_SETTINGS,
  endpointOrigin,
  parseLocation,
} from "./destination/location.ts";
export { caBundleWarning } from "./destination/s3-trust.ts";
export { CLOCK_TOLERANCE_MS, MAX_CLOCK_DIFFERENCE_MS, MEMBER_LAG_MS } from "./limits.ts";
