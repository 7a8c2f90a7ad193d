import { raftpb } from "@kvorum/proto";
import type { EntryParser } from "./entry-parser.ts";
import { AuthField } from "./request-fields.ts";

/** Returns the field number of the entry's request if it is an Auth request, or 0 otherwise. */
export function authFieldOf({ Type, Data }: raftpb.Entry, parser: EntryParser): number {
  if (Type !== raftpb.EntryType.EntryNormal || Data === null || Data.length === 0) return 0;
  parser.parse(Data);
  const { field } = parser;
  return field >= AuthField.ENABLE && field <= AuthField.ROLE_REVOKE_PERMISSION ? field : 0;
}
