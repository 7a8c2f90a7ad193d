/** `@kvorum/etcdutl/restore`: what `kvorum backup restore` shares with `snapshot restore`. */

export { wrapExpectedError as asCommandError } from "./commands/expected-errors.ts";
export { type RestoreTarget, readRestoreTarget } from "./commands/restore-target.ts";
export { restore } from "./restore/restore.ts";
