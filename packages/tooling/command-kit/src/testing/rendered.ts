import { concatBytes } from "@kvorum/base";
import { type OutputFormat, type Rendering, render } from "../output.ts";

/** Returns all bytes that `render` prints. */
export function rendered(format: OutputFormat, rendering: Rendering): Uint8Array {
  const chunks: Uint8Array[] = [];
  render(format, rendering, (bytes) => chunks.push(Uint8Array.from(bytes)));
  return concatBytes(chunks);
}
