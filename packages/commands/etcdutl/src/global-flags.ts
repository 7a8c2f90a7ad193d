import type { FlagSpec } from "@kvorum/command-kit";

const TEN_SECONDS_NS = 10_000_000_000n;

/** The flags that every command takes. */
export const globalFlags: readonly FlagSpec[] = [
  {
    name: "timeout",
    type: "duration",
    defaultValue: TEN_SECONDS_NS,
    usage: "time to wait for the database file lock; 0 waits indefinitely",
  },
  {
    name: "write-out",
    shorthand: "w",
    type: "string",
    defaultValue: "simple",
    usage: "set the output format (fields, json, protobuf, simple, table)",
    choices: ["fields", "json", "protobuf", "simple", "table"],
  },
];
