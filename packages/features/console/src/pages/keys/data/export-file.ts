import { bytesField } from "../../../api/json.ts";
import type { FullEntry } from "./store.ts";

/** Formats the entries like a GET /range response, with one entry per line. */
export function formatExport(entries: readonly FullEntry[], revision: number): string {
  const lines = entries.map(({ key, value, lease }) =>
    JSON.stringify({
      ...bytesField("key", key),
      ...bytesField("value", value),
      ...(lease && { lease }),
    }),
  );
  return `{"revision":${revision},"entries":[\n${lines.join(",\n")}\n]}\n`;
}
