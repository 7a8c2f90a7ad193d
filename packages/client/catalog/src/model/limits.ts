/** Limits and defaults of the catalog. docs/service-discovery/catalog.md documents them. */

/**
 * Limits on a definition. A new definition that exceeds any of them is rejected, and a stored
 * definition that exceeds any of them is ignored.
 */
export const MAX_CHECKS = 8;
export const MAX_NAME_LENGTH = 255;
export const MAX_TAGS = 256;
export const MAX_MAP_ENTRIES = 64;
export const MAX_TEXT_LENGTH = 2048;
/** The weight of an SRV record has 16 bits. */
export const MAX_WEIGHT = 65_535;
/** A stored value above this size is treated as unreadable and is not parsed. */
export const MAX_VALUE_BYTES = 256 * 1024;
/** A longer key is not part of the catalog. */
export const MAX_KEY_LENGTH = 2048;
/** Longer reasons are truncated. */
export const MAX_REASON_LENGTH = 512;

export const DEFAULT_INTERVAL_MS = 5000;
export const MIN_INTERVAL_MS = 1000;
export const DEFAULT_TIMEOUT_MS = 2000;
export const MAX_TIMEOUT_MS = 60_000;
export const MAX_INTERVAL_MS = 24 * 3_600_000;
export const MAX_TTL_SECONDS = 10 * 365 * 24 * 3600;
export const DEFAULT_THRESHOLD = 2;
export const MAX_THRESHOLD = 100;
export const DEFAULT_DEREGISTER_AFTER_MS = 72 * 3_600_000;

/**
 * How many deleted local services keep an individual revision. Services deleted earlier share a single
 * revision; see `ServiceTable`.
 */
export const MAX_DELETED_SERVICES = 10_000;

/**
 * Returns the limits on the estimated memory of a view; see `KeyBudget`. The total admits 5,000
 * checked instances in a 256 MiB container.
 *
 * @param heapBytes - the heap limit of the process. The default is the largest default of Node.js.
 */
export function memoryLimits(heapBytes = 4 * 2 ** 30) {
  return {
    scopeBytes: heapBytes / 16,
    totalBytes: heapBytes / 4,
    folderBytes: heapBytes / 32,
    instanceKeys: 128,
  };
}

/**
 * Retained copies have limits of their own. They equal those of `memoryLimits`, except for two.
 * The total is smaller: an instance has a listing as well as a definition, but only one copy.
 */
export const RETAINED_TOTAL_SHARE = 2 / 3;
/** A node's copy is as large as the node, so the copies of live nodes alone must not cause evictions. */
export const RETAINED_FOLDER_SHARE = 4 / 3;
/** Above this share of a limit on retained copies, the members remove the oldest failed hosts. */
export const RETAINED_EVICTION_SHARE = 7 / 8;

/** The minimum time between two loads of a view that has skipped keys. */
export const RELOAD_INTERVAL_MS = 30_000;
