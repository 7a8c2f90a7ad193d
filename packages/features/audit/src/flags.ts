import { flag } from "@kvorum/server/extension";

const GROUP = "Audit log";

// biome-ignore format: one line per flag
export const flags = {
  "audit-log-path": flag(GROUP, "text", "", "Write an audit log to this file, or to stdout for '-'."),
  "audit-log-rotation-config-json": flag(GROUP, "text", '{"maxsize": 100, "maxbackups": 10}', "Rotation of the audit log, in the format of --log-rotation-config-json. If it is not set, old files are also removed when the disk is nearly full."),
  "audit-policy-file": flag(GROUP, "text", "", "YAML rules that select the requests to log. The file is reloaded when it changes."),
  "audit-mode": flag(GROUP, "text", "strict", "'strict' logs a change before responding, and rejects audited requests while the log cannot be written. 'drop' never waits or rejects, and can lose records."),
  "audit-hmac-key-file": flag(GROUP, "text", "", "File with the key for the policy level 'digest'."),
  "audit-applied": flag(GROUP, "boolean", false, "Also log each applied write, including those that other members served."),
};

export type Flags = typeof flags;
