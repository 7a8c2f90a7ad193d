/** `@kvorum/library/catalog`: access to the service catalog for the extensions and commands. Not public. */
export { CatalogFollower } from "./catalog-follower.ts";
export { CatalogWriter } from "./catalog-writer.ts";
export { catalogPrefixes, readCatalog, readCheckers, unlessDenied } from "./read-catalog.ts";
