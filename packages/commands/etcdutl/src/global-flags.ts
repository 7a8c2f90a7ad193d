import type { FlagSpec } from "@kvorum/command-kit";
import { duration, text } from "@kvorum/command-kit";

/** The flags that every command takes. */
export const globalFlags: readonly FlagSpec[] = [
  duration("timeout", "time to wait for the database file lock; 0 waits indefinitely", 10_000),
  {
    ...text("write-out", "set the output format (fields, json, protobuf, simple, table)", "simple"),
    shorthand: "w",
    choices: ["fields", "json", "protobuf", "simple", "table"],
  },
];
