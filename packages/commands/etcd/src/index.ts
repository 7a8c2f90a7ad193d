/**
 * Exposes the command as a function, for tests. Applications that embed a server import
 * `@kvorum/server`.
 */
export type { Subcommand, SubcommandStreams } from "./subcommand.ts";
export { subcommandOf } from "./subcommands.ts";
