import { isUtf8 } from "node:buffer";
import { badRequest, type Parameter } from "@kvorum/feature-kit";

export function text(description: string): Parameter<string> {
  return {
    description,
    expected: "UTF-8 text",
    schema: { type: "string" },
    parse: ([value]) => (isUtf8(value!) ? value!.toString() : undefined),
  };
}

/**
 * Decodes a path variable as UTF-8.
 * @throws Problem
 */
export function textOf(variable: Buffer | undefined): string {
  if (variable === undefined || !isUtf8(variable)) throw badRequest("names must be UTF-8 text");
  return variable.toString();
}
