/**
 * Output formatting. A command describes its result once, as a Rendering, and the selected format
 * picks the renderer. As in etcdctl, an unsupported format is reported only after the call
 * (docs/spec/etcdctl.md 8).
 */

import { concatBytes, utf8ToBytes } from "@kvorum/base";
import type { MessageDescriptor } from "@kvorum/proto";
import { badFeature } from "./exit.ts";
import type { FlagSet } from "./flags.ts";
import { type JsonOptions, jsonChunks } from "./json-text.ts";
import { type Cell, tableText } from "./table.ts";

export const OUTPUT_FORMATS = ["simple", "json", "fields", "table", "protobuf"] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/** @throws CommandError if `--write-out` names an unknown format. */
export function selectedFormat(flags: FlagSet): OutputFormat {
  const format = OUTPUT_FORMATS.find((candidate) => candidate === flags.string("write-out"));
  if (format === undefined) throw badFeature("unsupported output format");
  return format;
}

/** Buffers the text and bytes of one result, so that they can be written together. */
export class Output {
  readonly #parts: Uint8Array[] = [];

  line(text: string): void {
    this.#parts.push(utf8ToBytes(`${text}\n`));
  }

  bytesLine(bytes: Uint8Array): void {
    this.#parts.push(bytes, NEWLINE);
  }

  finish(): Uint8Array {
    return concatBytes(this.#parts);
  }
}

const NEWLINE = Uint8Array.of(10);

export interface Rendering {
  readonly simple: (output: Output) => void;
  /** Returns the JSON as one string or as chunks. */
  readonly json: () => string | readonly string[];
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
    json: () => jsonChunks(descriptor, message, parts.jsonOptions),
    protobuf: () => descriptor.encode(message),
  };
}

/**
 * Returns the bytes to print.
 *
 * @throws CommandError if the format is not supported for this result.
 */
export function render(format: OutputFormat, rendering: Rendering): Uint8Array {
  switch (format) {
    case "simple": {
      const output = new Output();
      rendering.simple(output);
      return output.finish();
    }
    case "json":
      return joinedTexts([rendering.json(), "\n"].flat());
    case "fields": {
      if (rendering.fields === null) throw unsupported(format);
      const output = new Output();
      rendering.fields(output);
      return output.finish();
    }
    case "table": {
      if (rendering.table === null) throw unsupported(format);
      const { header, rows } = rendering.table();
      return utf8ToBytes(tableText(header, rows));
    }
    case "protobuf":
      if (rendering.protobuf === null) throw unsupported(format);
      return rendering.protobuf();
  }
}

/** Batch size for UTF-8 encoding. Encoding each short string separately is several times slower. */
const ENCODED_CHARS = 64 * 1024;

function joinedTexts(texts: readonly string[]): Uint8Array {
  const parts: Uint8Array[] = [];
  let text = "";
  for (const chunk of texts) {
    text += chunk;
    if (text.length < ENCODED_CHARS) continue;
    parts.push(utf8ToBytes(text));
    text = "";
  }
  return concatBytes([...parts, utf8ToBytes(text)]);
}

function unsupported(format: OutputFormat): Error {
  return badFeature(`${format} not supported as output format`);
}
