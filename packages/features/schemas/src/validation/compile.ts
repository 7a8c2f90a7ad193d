/** Compiles a rule into a function that validates stored bytes. */

import { messageOf } from "@kvorum/base";
import type { Ajv, AnySchema, ErrorObject, Format, Options } from "ajv";
import { type Rule, shortened } from "../rule.ts";
import { libraries } from "./libraries.ts";

/** Returns why the document is invalid, without quoting a value, or null if it is valid. */
export type Validate = (document: Uint8Array) => string | null;

export interface CompileOptions {
  /**
   * Called before each reference, pattern and format, whose work the sizes of the schema and the
   * value do not bound. It may throw to stop the validation.
   */
  readonly beforeSteps?: (count: number) => void;
  /** If set, the schema itself is validated, and its unknown keywords are reported. */
  readonly warn?: (message: string) => void;
}

const DRAFT_MODULES = new Map([
  ["json-schema.org/draft-07/schema", "ajv"],
  ["json-schema.org/draft/2019-09/schema", "ajv/dist/2019"],
  ["json-schema.org/draft/2020-12/schema", "ajv/dist/2020"],
]);
/** The standard's formats that `ajv-formats` lacks. They accept any string. */
const UNCHECKED_FORMATS = ["idn-email", "idn-hostname", "iri", "iri-reference"];
/** Starts each function that ajv generates. `self` is the Ajv instance. */
const FUNCTION_START = "let vErrors = null;";

const utf8 = new TextDecoder("utf-8", { fatal: true });

/** @throws Error if the schema is invalid or unsupported. */
export function compile(
  { schema, values }: Pick<Rule, "schema" | "values">,
  { beforeSteps = () => {}, warn }: CompileOptions = {},
): Validate {
  if (
    typeof schema !== "boolean" &&
    (typeof schema !== "object" || !schema || Array.isArray(schema))
  )
    throw new Error("a schema must be an object");
  const { $schema, $async, ...keywords }: Record<string, unknown> =
    typeof schema === "boolean" ? { allOf: [schema] } : { ...schema };
  if ($async) throw new Error("$async is not supported");
  const validate = createAjv($schema, beforeSteps, warn).compile(keywords as AnySchema);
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
      return validate(parsed.data) ? null : reasonOf(validate.errors!);
    } catch (error) {
      if (error instanceof RangeError) return "it is nested too deeply";
      throw error;
    }
  };
}

/** Like `compile`, but a rule that cannot be compiled rejects every value. */
export function compileStored(rule: Rule, options?: CompileOptions): Validate {
  try {
    return compile(rule, options);
  } catch (error) {
    return () => `the stored schema is invalid (${messageOf(error)}); set it again`;
  }
}

function createAjv(
  draft: unknown,
  beforeSteps: (count: number) => void,
  warn: CompileOptions["warn"],
): Ajv {
  const module =
    draft === undefined
      ? "ajv/dist/2020"
      : DRAFT_MODULES.get(String(draft).replace(/^https?:\/\/|#$/g, ""));
  if (module === undefined)
    throw new Error("$schema must name JSON Schema draft 7, 2019-09 or 2020-12");
  const options: Options = {
    strict: false,
    strictNumbers: true,
    strictSchema: "log",
    validateSchema: warn !== undefined,
    logger: warn ? { log: warn, warn, error: warn } : false,
    ownProperties: true,
    inlineRefs: false,
    formats: guardedFormats(beforeSteps),
    code: {
      regExp: linearEngine(beforeSteps),
      process: (code) => code.replace(FUNCTION_START, "self.beforeSteps(1);$&"),
    },
  };
  return Object.assign(new (libraries.ajv(module))(options), { beforeSteps });
}

/** A backtracking engine could take exponential time on a client's value. */
function linearEngine(beforeSteps: (count: number) => void) {
  const engine = (source: string) => {
    const RE2JS = libraries.re2js();
    const pattern = RE2JS.compile(RE2JS.translateRegExp(source));
    const size = pattern.programSize();
    return {
      test(text: string) {
        beforeSteps(size * text.length);
        return pattern.test(text);
      },
      // ajv shares the patterns that have the same name.
      toString: () => source,
    };
  };
  return Object.assign(engine, { code: "re2js" });
}

/** The formats use backtracking patterns, some of which take quadratic time. */
function guardedFormats(beforeSteps: (count: number) => void): Record<string, Format> {
  const guarded = (format: Format): Format => {
    const test: unknown =
      typeof format === "object" && "validate" in format ? format.validate : format;
    if (test === true || (format as { type?: string }).type === "number") return format;
    return (text: string) => {
      beforeSteps(text.length ** 2 / 16);
      return test instanceof RegExp ? test.test(text) : (test as (one: string) => boolean)(text);
    };
  };
  // The deprecated, nonstandard `url` takes exponential time.
  const { url: _, ...formats } = libraries.formats();
  return Object.fromEntries([
    ...Object.entries(formats).map(([name, format]) => [name, guarded(format)]),
    ...UNCHECKED_FORMATS.map((name) => [name, true]),
  ]);
}

/** The parsers' own messages quote the text. */
function parseJson(text: string): { data: unknown } | string {
  try {
    return { data: JSON.parse(text) };
  } catch {
    return "it is not valid JSON";
  }
}

function parseYaml(text: string): { data: unknown } | string {
  const { isScalar, parseDocument, visit } = libraries.yaml();
  // The parser's own check for duplicate keys takes quadratic time.
  const document = parseDocument(text, { merge: true, uniqueKeys: false, logLevel: "error" });
  const [error] = document.errors;
  if (error) return `it is not valid YAML (line ${error.linePos?.[0].line ?? 1})`;
  let hasDuplicate = false;
  visit(document, {
    Map(_, { items }) {
      const keys = new Set(items.map(({ key }) => (isScalar(key) ? key.value : key)));
      hasDuplicate ||= keys.size < items.length;
    },
  });
  if (hasDuplicate) return "it has a duplicate YAML key";
  try {
    return { data: document.toJS() };
  } catch {
    return "it has an undefined YAML alias, or too many aliases";
  }
}

function reasonOf(errors: readonly ErrorObject[]): string {
  // The errors of the branches of anyOf and oneOf come first. That of `if` names no rule.
  const { instancePath, keyword, message, params } = errors.findLast(
    (one) => one.keyword !== "if",
  )!;
  const name: unknown =
    params["additionalProperty"] ?? params["unevaluatedProperty"] ?? params["propertyName"];
  if (name !== undefined)
    return `field ${shortened(`${instancePath}/${name}`)} is not allowed (${keyword})`;
  const subject = instancePath === "" ? "it" : `field ${shortened(instancePath)}`;
  return `${subject} ${message} (${keyword})`;
}
