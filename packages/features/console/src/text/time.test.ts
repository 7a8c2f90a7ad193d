import assert from "node:assert/strict";
import { test } from "node:test";
import { formatTime } from "./time.ts";

test("an interval is rounded outward, and names each day and any other year", () => {
  const format = (earliest: string | null, latest: string) =>
    formatTime({ earliest, latest }, new Date("2026-06-01T00:00"));
  assert.equal(
    format("2026-05-17T09:30:04.9", "2026-05-17T09:30:05.1"),
    "May 17, 09:30:04–09:30:06",
  );
  assert.equal(
    format("2025-12-31T23:00:00", "2026-01-01T01:00:00"),
    "Dec 31, 2025, 23:00:00 – Jan 1, 01:00:00",
  );
  assert.equal(format(null, "2026-05-17T09:30:00"), "Before May 17, 09:30:00");
});
