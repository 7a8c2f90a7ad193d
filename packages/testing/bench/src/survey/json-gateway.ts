/** Keys and ranges in the format of the JSON gateway. */

import { prefixRange } from "./loops.ts";

export const base64 = (data: string | Uint8Array): string => Buffer.from(data).toString("base64");

export const jsonRange = (prefix: string): { key: string; range_end: string } => ({
  key: base64(prefix),
  range_end: base64(prefixRange(prefix).rangeEnd),
});
