/**
 * Parses the generated schemas. A message is a list of fields in the format `NUMBER:NAME:TYPE`. The
 * fields of a message with an empty name are inlined. A type has up to three parts:
 *
 * - A shape: `*` for a Go pointer, `[` for a list, or `{` for a map.
 * - The index of a message, or `s` string, `b` bytes, `f` boolean, `i` integer, `T` Time, `M` MicroTime,
 *   `Q` Quantity, `I` IntOrString, `J` embedded JSON, or `L` list of strings.
 * - `!` if the field is never omitted, or `?` for Go's `omitzero`. The default is `omitempty`.
 */

import { messages } from "./gen/schemas.ts";

/** An integer is a bigint only if a number cannot represent it. */
export type Json = null | boolean | number | bigint | string | Json[] | JsonObject;
export type JsonObject = { [name: string]: Json };

export const isObject = (value: Json | undefined): value is JsonObject =>
  typeof value === "object" && value !== null && !Array.isArray(value);

export interface Field {
  readonly number: number;
  readonly name: string;
  readonly shape: string;
  readonly base: string;
  readonly omission: string;
}

const parsed = new Map<number, readonly Field[]>();

export function fieldsOf(message: number): readonly Field[] {
  let fields = parsed.get(message);
  if (fields === undefined) {
    fields = [...messages[message]!.matchAll(/(\d+):(\S*):([*[{]?)(\w+)([!?]?)/g)].map(
      ([, number, name = "", shape = "", base = "", omission = ""]) => ({
        number: Number(number),
        name,
        shape,
        base,
        omission,
      }),
    );
    parsed.set(message, fields);
  }
  return fields;
}
