/** `@kvorum/testkit/features`: members and commands that run inside the process of a feature test. */

export {
  basic,
  PlainClient,
  type Received,
  type Sent,
  type StreamEvent,
  startWithApi,
} from "./plain-client.ts";
export { ResponseBudget } from "./response-budget.ts";
export { printedCommand, runKvorum } from "./run-kvorum.ts";
export { clusterFlags, decide, enableAuth, startTestMember } from "./test-member.ts";
