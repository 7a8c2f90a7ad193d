import assert from "node:assert/strict";
import { test } from "node:test";
import {
  buildRelease,
  kvorumServer,
  LAST_RELEASE,
  repositoryRoot,
  skipWithout,
  skipWithoutRelease,
} from "@kvorum/testkit";
import { findBreaks, PARTS } from "./gate.ts";

for (const part of Object.keys(PARTS) as (keyof typeof PARTS)[]) {
  const skip = skipWithoutRelease() || (part === "chart" && skipWithout("helm"));
  test(`what worked in ${LAST_RELEASE.version} still works: ${part}`, { skip }, async (t) => {
    const breaks = await findBreaks(part, {
      baseline: await buildRelease(),
      candidate: { root: repositoryRoot, server: kvorumServer()! },
      isFull: false,
      log: (line) => t.diagnostic(line),
    });
    assert.equal(breaks.length, 0, breaks.join("\n"));
  });
}
