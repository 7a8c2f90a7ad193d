/**
 * Output formatting. A command describes its result once, as a Rendering, and the selected format
 * picks the renderer. As in etcdctl, an unsupported format is reported only after the call
 * (docs/spec/etcdctl.md 8).
 */

import type { MessageDescriptor } from "@kvorum/proto";
import { badFeature } from "./exit.ts";
import type { FlagSet } from "./flags.ts";
import { type JsonOptions, writeJson } from "./json-text.ts";
import { Output, type Write } from "./output-buffer.ts";
import { type Cell, tableText } from "./table.ts";

export const OUTPUT_FORMATS = ["simple", "json", "fields", "table", "protobuf"] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/** @throws CommandError if `--write-out` names an unknown format. */
export function selectedFormat(flags: FlagSet): OutputFormat {
  const format = OUTPUT_FORMATS.find((candidate) => candidate === flags.string("write-out"));
  if (format === undefined) throw badFeature("unsupported output format");
  return format;
}

export interface Rendering {
  readonly simple: (output: Output) => void;
  /** Prints the JSON without a final newline. */
  readonly json: (output: Output) => void;
  /** Null if the format is not supported. */
  readonly fields: ((output: Output) => void) | null;
  readonly table: (() => { header: readonly string[]; rows: readonly (readonly Cell[])[] }) | null;
  readonly protobuf: (() => Uint8Array) | null;
}

/**
 * Builds the Rendering of a response message. The json and protobuf formats are derived from its
 * descriptor.
 */
export function messageRendering(
  descriptor: MessageDescriptor,
  message: object,
  parts: Pick<Rendering, "simple" | "fields"> & {
    readonly table?: Rendering["table"];
    readonly jsonOptions?: JsonOptions;
  },
): Rendering {
  return {
    simple: parts.simple,
    fields: parts.fields,
    table: parts.table ?? null,
    json: (output) => writeJson(output, descriptor, message, parts.jsonOptions),
    protobuf: () => descriptor.encode(message),
  };
}

/**
 * Prints a result. A large result is passed to `write` in several chunks.
 *
 * @throws CommandError if the format is not supported for this result.
 */
export function render(format: OutputFormat, rendering: Rendering, write: Write): void {
  const output = new Output(write);
  switch (format) {
    case "simple":
      rendering.simple(output);
      break;
    case "json":
      rendering.json(output);
      output.line();
      break;
    case "fields":
      if (rendering.fields === null) throw unsupported(format);
      rendering.fields(output);
      break;
    case "table": {
      if (rendering.table === null) throw unsupported(format);
      const { header, rows } = rendering.table();
      output.text(tableText(header, rows));
      break;
    }
    case "protobuf":
      if (rendering.protobuf === null) throw unsupported(format);
      write(rendering.protobuf());
  }
  output.flush();
}

function unsupported(format: OutputFormat): Error {
  return badFeature(`${format} not supported as output format`);
}
