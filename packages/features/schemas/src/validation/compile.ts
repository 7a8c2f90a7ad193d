/** Compiles a rule into a function that validates stored bytes. */

import type { SchemaObject, ValidationOptions } from "@cfworker/json-schema";
import { messageOf } from "@kvorum/base";
import type { RE2JS } from "re2js";
import type { Rule } from "../rule.ts";
import { parseJson, parseYaml, TOO_DEEP } from "./documents.ts";
import { type Draft, metaSchemasOf } from "./drafts.ts";
import { libraries } from "./libraries.ts";
import { reasonOf } from "./reasons.ts";
import { SchemaTree } from "./schema-tree.ts";
import { UniqueItems } from "./unique-items.ts";

/** Returns why the document is invalid, without quoting a value, or null if it is valid. */
export type Validate = (document: Uint8Array) => string | null;

export interface CompileOptions {
  /**
   * Called before each pattern and format, whose work the sizes of the schema and the value do not
   * bound. It may throw to stop the validation.
   */
  readonly beforeSteps?: (count: number) => void;
  /** A validation that evaluates more subschemas throws `MaxEvaluationsError`. */
  readonly maxEvaluations?: number;
}

/** The validator knows these formats, but `ajv-formats` does not. They accept any string. */
const UNCHECKED_FORMATS = ["idn-email", "idn-hostname", "iri", "iri-reference"];
/** OpenAPI's formats for numbers. The validator applies `format` only to strings. */
const NUMBER_FORMATS = new Map<unknown, SchemaObject>([
  ["int32", { multipleOf: 1, minimum: -(2 ** 31), maximum: 2 ** 31 - 1 }],
  ["int64", { multipleOf: 1 }],
]);

/** Keeps a byte order mark, which YAML allows and JSON does not. */
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** @throws Error if the schema is unsupported. `checkSchema` finds the other mistakes. */
export function compile(
  { schema, values }: Pick<Rule, "schema" | "values">,
  { beforeSteps = () => {}, maxEvaluations = Number.POSITIVE_INFINITY }: CompileOptions = {},
): Validate {
  const tree = new SchemaTree(schema);
  tree.followReferences((uri, node) => replaceMissing(uri, node, tree.draft));
  const uniqueItems = new UniqueItems();
  for (const node of tree.nodes.keys()) rewrite(node, uniqueItems);
  const validator = tree.validator({
    formats: guardedFormats(beforeSteps),
    regExp: linearEngine(beforeSteps),
    maxEvaluations,
  });
  const parse = values === "yaml" ? parseYaml : parseJson;
  return (document) => {
    let text: string;
    try {
      text = utf8.decode(document);
    } catch {
      return "it is not UTF-8";
    }
    try {
      const parsed = parse(text);
      if (typeof parsed === "string") return parsed;
      const { data } = parsed;
      return uniqueItems.during(data, () =>
        validator.is(data) ? null : reasonOf(validator.validate(data).errors, validator, tree.root),
      );
    } catch (error) {
      if (error instanceof RangeError) return TOO_DEEP;
      throw error;
    }
  };
}

/** Like `compile`, but for a stored record. A rule that cannot be compiled rejects every value. */
export function compileStored(record: string, options?: CompileOptions): Validate {
  try {
    return compile(JSON.parse(record) as Rule, options);
  } catch (error) {
    return () => `the stored schema is invalid (${messageOf(error)}); set it again`;
  }
}

/** Release 0.14.0 stored schemas with these two aliases, and with any reference in an unused definition. */
function replaceMissing(uri: string, node: SchemaObject, draft: Draft): void {
  if (uri === "#/") node.$ref = "#";
  else if (uri.startsWith("http://json-schema.org/schema"))
    node.$ref = metaSchemasOf(draft)[0]!.$id!;
  else {
    delete node.$ref;
    delete node.$dynamicRef;
    node.not = {};
  }
}

/** Replaces the keywords that the validator lacks or evaluates too slowly. */
function rewrite(node: SchemaObject, uniqueItems: UniqueItems): void {
  const add = (subschema: SchemaObject): void => {
    node.allOf = [...(node.allOf ?? []), subschema];
  };
  if (node.uniqueItems === true) {
    delete node.uniqueItems;
    add(uniqueItems.subschema());
  }
  const range = NUMBER_FORMATS.get(node.format);
  if (range !== undefined) add({ ...range });
  // OpenAPI 3.0's way to allow null.
  if (node["nullable"] === true && node.type !== undefined)
    node.type = [node.type, "null" as const].flat();
}

/** @throws Error if the pattern does not have RE2's syntax. */
export function compilePattern(source: string): RE2JS {
  const engine = libraries.re2js();
  return engine.compile(engine.translateRegExp(source));
}

/** A backtracking engine could take exponential time on a client's value. */
function linearEngine(
  beforeSteps: (count: number) => void,
): NonNullable<ValidationOptions["regExp"]> {
  const patterns = new Map<string, RE2JS>();
  return (source) => ({
    test(text: string) {
      const pattern = patterns.getOrInsertComputed(source, compilePattern);
      beforeSteps(pattern.programSize() * text.length);
      return pattern.test(text);
    },
  });
}

/** The formats use backtracking patterns, some of which take quadratic time. */
function guardedFormats(
  beforeSteps: (count: number) => void,
): Record<string, (text: string) => boolean> {
  const formats: Record<string, (text: string) => boolean> = {};
  for (const [name, format] of Object.entries(libraries.formats())) {
    const test: unknown =
      typeof format === "object" && "validate" in format ? format.validate : format;
    if (test === true || (format as { type?: string }).type === "number") continue;
    formats[name] = (text) => {
      beforeSteps(text.length ** 2 / 16);
      return test instanceof RegExp ? test.test(text) : (test as (one: string) => boolean)(text);
    };
  }
  // The deprecated, nonstandard `url` takes exponential time.
  for (const name of [...UNCHECKED_FORMATS, "url"]) formats[name] = () => true;
  return formats;
}
