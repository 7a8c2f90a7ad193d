/** Detects a write that would replace valid JSON or YAML with invalid text. */

import { detectFormat, jsonError } from "./formats.ts";

/** Returns the format and the parser's message if `before` is valid and `after` is not. */
export async function brokenSyntax(key: string, before: string, after: string) {
  const isJsonFile = /\.json$/i.test(key) && jsonError(before) === null;
  const isYamlFile = /\.ya?ml$/i.test(key);
  const format = isJsonFile ? "json" : detectFormat(key, before);
  if (format !== "json" && format !== "yaml") return null;
  const isJson = format === "json" && !isYamlFile;
  const errorOf = isJson ? jsonError : (await import("./yaml.ts")).yamlError;
  const message = errorOf(after);
  if (message === null || errorOf(before) !== null) return null;
  return { format: isJson ? "JSON" : "YAML", message };
}

export type BrokenSyntax = NonNullable<Awaited<ReturnType<typeof brokenSyntax>>>;
