/** Logs to stderr in zap's console format (docs/spec/etcdutl.md 1). */

import type { Terminal } from "./terminal.ts";

export type LogFields = { readonly [name: string]: string | number | boolean };

/** Writes one tab-separated line: time, level, caller, message and fields. */
export function writeLog(
  terminal: Terminal,
  entry: {
    readonly level: "info" | "warn";
    readonly caller: string;
    readonly message: string;
    readonly fields: LogFields;
  },
): void {
  const time = new Date(terminal.wallMs()).toISOString().replace(/\.\d+Z$/, "Z");
  const fields = Object.entries(entry.fields).map(
    ([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`,
  );
  const parts = [time, entry.level, entry.caller, entry.message];
  if (fields.length > 0) parts.push(`{${fields.join(", ")}}`);
  terminal.writeError(`${parts.join("\t")}\n`);
}
