/**
 * API for tools and tests that run etcdutl in-process. The executable's entry point is `main.ts`.
 */
export { backUp } from "./backup.ts";
export { run } from "./run.ts";
