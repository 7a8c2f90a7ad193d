/** Parses the YAML (or JSON) of a configuration file, with etcd's error messages. */

import { createRequire } from "node:module";
import { messageOf } from "@kvorum/base";
import type * as yaml from "yaml";
import { ConfigFileError } from "./config-file-error.ts";

/**
 * An unquoted number or boolean. It keeps its source text because the setting may be a string:
 * `name: 007` is not 7, and `proxy: on` is not true.
 */
export class TypedScalar {
  readonly value: boolean | bigint | number;
  readonly source: string;

  constructor(value: boolean | bigint | number, source: string) {
    this.value = value;
    this.source = source;
  }
}

/**
 * Returns a tree of Map, Array, string, TypedScalar and null.
 * @throws ConfigFileError
 */
export function parseYaml(text: string, onRepeatedKey: (key: string) => void): unknown {
  // Loaded lazily: most members start without a configuration file.
  const { LineCounter, parseDocument, visit } = createRequire(import.meta.url)(
    "yaml",
  ) as typeof yaml;
  const lines = new LineCounter();
  let content: unknown;
  try {
    const document = parseDocument(text, {
      version: "1.1",
      customTags: (tags) => tags.filter((tag) => typeof tag === "string" || !isTime(tag)),
      intAsBigInt: true,
      uniqueKeys: false,
      lineCounter: lines,
      prettyErrors: false,
      logLevel: "silent",
    });
    const first = document.errors[0];
    if (first !== undefined) {
      // An error at the end of the input is reported on the last non-empty line.
      const position = Math.min(first.pos[0], text.trimEnd().length);
      const line = lines.linePos(position).line;
      throw new ConfigFileError(
        `error converting YAML to JSON: yaml: line ${line}: ${yamlReason(first.code, first.message)}`,
      );
    }
    visit(document, {
      Map(_role, { items }) {
        const seen = new Set<string>();
        for (const { key } of items) {
          const name = String(key).toLowerCase();
          if (seen.has(name)) onRepeatedKey(name);
          seen.add(name);
        }
      },
      Scalar(role, node) {
        const { value } = node;
        const isTyped =
          typeof value === "boolean" || typeof value === "bigint" || typeof value === "number";
        if (isTyped && role !== "key") {
          node.value = new TypedScalar(value, node.source ?? String(value));
        }
      },
    });
    content = document.toJS({ mapAsMap: true, maxAliasCount: 100 });
  } catch (error) {
    if (error instanceof ConfigFileError) throw error;
    throw new ConfigFileError(`error converting YAML to JSON: yaml: ${messageOf(error)}`);
  }
  return content ?? null;
}

/** etcd's parser treats dates and times as strings: `1:30` is not a number, and `2026-11-20` may be a name. */
function isTime({ tag, format }: yaml.ScalarTag | yaml.CollectionTag): boolean {
  return format === "TIME" || tag === "tag:yaml.org,2002:timestamp";
}

/** Uses the message of etcd's YAML parser for the errors that both parsers detect. */
function yamlReason(code: string, message: string): string {
  if (message.startsWith("Flow sequence")) return "did not find expected ',' or ']'";
  if (message.startsWith("Flow map")) return "did not find expected ',' or '}'";
  return code === "TAB_AS_INDENT"
    ? "found character that cannot start any token"
    : message.replaceAll("\n", " ");
}
