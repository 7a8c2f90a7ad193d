/** Runs `kvorum` subcommands inside another process, for tests. */

export { run } from "./run.ts";
