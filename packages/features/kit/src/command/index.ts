/** The code that the subcommands of `kvorum` share. */

export { adminMethod } from "../calls/admin-call.ts";
export { parsePastTime } from "../parse-time.ts";
export { type Block, jsonText, printable } from "./output.ts";
export { defineRun, Session, type SessionOptions } from "./session.ts";
