import assert from "node:assert/strict";
import { test } from "node:test";
import { Progress } from "./progress.ts";
import type { Terminal } from "./terminal.ts";

function shown(format: string): string {
  let [text, nowNs] = ["", 0n];
  const terminal: Pick<Terminal, "isInteractive" | "monotonicNs" | "writeError"> = {
    isInteractive: true,
    monotonicNs: () => (nowNs += 1_000_000_000n),
    writeError: (written) => {
      text += written;
    },
  };
  const progress = new Progress(terminal as Terminal, format);
  progress.show("working");
  progress.end();
  return text;
}

test("a terminal shows progress only for output formats that people read", () => {
  for (const format of ["simple", "table"]) assert.match(shown(format), /working/);
  for (const format of ["json", "fields", "protobuf"]) assert.equal(shown(format), "");
});
