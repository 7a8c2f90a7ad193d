/** `@kvorum/library/catalog`: access to the service catalog for the extensions and commands. Not public. */
export { waitForCheckers } from "./admission.ts";
export { CatalogWriter } from "./catalog-writer.ts";
export { readCheckers, tryDecode, unlessDenied } from "./lenient-reads.ts";
export { catalogPrefixes, readCatalog } from "./read-catalog.ts";
export { ViewFollower } from "./view-follower.ts";
