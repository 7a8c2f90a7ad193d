import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "@kvorum/base/testing";
import { Logger } from "@kvorum/telemetry";
import { dataDirectoryRejection } from "./data-directory-kind.ts";

test("dataDirectoryRefusal() distinguishes member, proxy and unrelated directories", (t) => {
  const root = temporaryDirectory(t);
  const lines: string[] = [];
  const logger = Logger.create({
    level: "info",
    format: "json",
    sinks: [{ write: (line) => lines.push(String(line)), flush: () => {}, close: () => {} }],
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
  });
  const directory = (name: string, ...inside: readonly string[]): string => {
    for (const path of inside) mkdirSync(join(root, name, path), { recursive: true });
    return join(root, name);
  };

  assert.equal(dataDirectoryRejection(join(root, "none"), logger), null);
  assert.equal(dataDirectoryRejection(directory("member", "member"), logger), null);
  assert.deepEqual(dataDirectoryRejection(directory("proxy", "proxy"), logger), {
    text: "v2 http proxy has already been deprecated in 3.6",
    exitCode: 2,
  });
  assert.deepEqual(dataDirectoryRejection(directory("both", "member", "proxy"), logger), {
    text: "invalid datadir; both member and proxy directories exist",
    exitCode: 1,
  });
  assert.equal(
    dataDirectoryRejection(directory("rejoined", "damaged-17", "member.removed"), logger),
    null,
  );
  assert.deepEqual(lines, []);
  assert.equal(dataDirectoryRejection(directory("stranger", "member", "lost+found"), logger), null);
  assert.equal(lines.length, 1);
  assert.match(lines[0]!, /"found invalid file under data directory","filename":"lost\+found"/);

  assert.deepEqual(dataDirectoryRejection(directory("restoring", "member.tmp"), logger), {
    text: "invalid datadir; a restore has not been completed in it",
    exitCode: 1,
  });

  const file = join(root, "file");
  writeFileSync(file, "");
  assert.throws(
    () => dataDirectoryRejection(file, logger),
    new RegExp(`^Error: cannot access data directory: scandir ${file}: not a directory$`),
  );
});
