/** `@kvorum/backup/testing`: peers for the tests of other packages. */

export { Seaweed } from "./seaweed.ts";
export { withWrongHash } from "./wrong-hash.ts";
