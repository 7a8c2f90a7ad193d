/** Entry point for tools and tests that run etcdctl in-process. */

export type { ChildResult, Terminal } from "@kvorum/command-kit";
export { run } from "./run.ts";
