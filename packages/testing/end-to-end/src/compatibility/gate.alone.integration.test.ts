import assert from "node:assert/strict";
import { test } from "node:test";
import {
  buildRelease,
  kvorumServer,
  LAST_RELEASE,
  repositoryRoot,
  skipWithoutRelease,
} from "@kvorum/testkit";
import { DEFAULT_PARTS, findBreaks } from "./gate.ts";

const skip = skipWithoutRelease();

for (const part of DEFAULT_PARTS) {
  test(`what worked in ${LAST_RELEASE.version} still works: ${part}`, { skip }, async (t) => {
    const skipped: string[] = [];
    const breaks = await findBreaks(part, {
      baseline: await buildRelease(),
      candidate: { root: repositoryRoot, server: kvorumServer()! },
      isFull: false,
      log: (line) => t.diagnostic(line),
      skip: (reason) => skipped.push(reason),
    });
    for (const reason of skipped) await t.test(`a check of ${part}`, { skip: reason }, () => {});
    assert.equal(breaks.length, 0, breaks.join("\n"));
  });
}
