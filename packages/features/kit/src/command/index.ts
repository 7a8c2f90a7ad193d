/** The code that the subcommands of `kvorum` share. */

export { hasValue, isSuperseded, statesBetween, transactionsOf } from "@kvorum/key-formats/planner";
export { adminMethod } from "../calls/admin-call.ts";
export { fetchMetrics } from "../metrics/fetch-metrics.ts";
export { parsePastTime } from "../parse-time.ts";
export {
  addRecord,
  isRecordRole,
  RECORD_ROLES,
  readRecords,
  removeRecord,
  SCHEMA_OVERFLOW_ROLES,
} from "../records/records.ts";
export {
  keyFileName,
  keyFilesIn,
  keyIdOf,
  REVOKED_KEYS_FOLDER,
  usesCaOf,
} from "../records/revocations.ts";
export { schemaViolations } from "../records/schema-check.ts";
export { offerOrApply } from "./apply-plan.ts";
export {
  allMembersReadOverflow,
  isProxyList,
  nonEnforcingMembers,
  noteOpenRecords,
} from "./await-enforcement.ts";
export { commandLine, connectionWords, suggest } from "./command-line.ts";
export { clientPerEndpoint } from "./endpoint-clients.ts";
export { diffLines } from "./line-diff.ts";
export { removeMember, statusOf } from "./membership.ts";
export { type Block, jsonText, printable } from "./output.ts";
export {
  hidingWords,
  maxWriteBytes,
  type Pair,
  type Plan,
  readPlan,
  skipOf,
  skippingQueue,
} from "./plan.ts";
export { presentedChain, tlsAddress } from "./presented-chain.ts";
export { defineRun, Session, type SessionOptions } from "./session.ts";
export {
  entriesAt,
  hasLease,
  type PastReader,
  readKeys,
  readPages,
  writeBytes,
  writeGuarded,
} from "./write-back.ts";
