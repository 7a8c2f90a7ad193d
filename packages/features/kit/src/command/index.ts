/** The code that the subcommands of `kvorum` share. */

export { adminMethod } from "../calls/admin-call.ts";
export { canonicalTime, parsePastTime } from "../parse-time.ts";
export { type Block, jsonText, printable } from "./output.ts";
export { defineRun, Session, type SessionOptions } from "./session.ts";
export {
  hasLease,
  type PastReader,
  readKeys,
  readPages,
  transactionsOf,
  writeBytes,
  writeGuarded,
} from "./write-back.ts";
