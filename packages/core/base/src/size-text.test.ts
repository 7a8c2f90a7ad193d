import assert from "node:assert/strict";
import { test } from "node:test";
import { formatSize } from "./size-text.ts";

test("formatSize() rounding matches the recorded output", () => {
  const shown: [number, string][] = [
    [0, "0 B"],
    [7, "7 B"],
    [15, "15 B"],
    [999, "999 B"],
    [9900, "9.9 kB"],
    [16384, "16 kB"],
    [20480, "20 kB"],
    [24576, "25 kB"],
    [36864, "37 kB"],
    [2147483648, "2.1 GB"],
    [8_700_000, "8.7 MB"],
  ];
  for (const [size, text] of shown) assert.equal(formatSize(size), text);
});
