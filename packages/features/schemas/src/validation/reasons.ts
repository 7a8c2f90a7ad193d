/** Describes a violation. The validator's own messages would quote the value. */

// Unlike `decodeURIComponent`, this accepts the lone surrogates that the validator encodes.
import { unescape as percentDecode } from "node:querystring";
import type { OutputUnit, Schema, Validator } from "@cfworker/json-schema";
import { shortened } from "../rule.ts";
import { isDuplicateError } from "./unique-items.ts";

const UNIQUE = "must not have duplicate items";

/** The rules by keyword. `%` stands for the keyword's value, or for the missing property. */
const RULES = new Map(
  Object.entries({
    anyOf: "must match a schema in anyOf",
    const: "must be equal to the constant",
    contains: "must contain a matching item",
    dependencies: "must have property '%'",
    dependentRequired: "must have property '%'",
    enum: "must be equal to one of the allowed values",
    exclusiveMaximum: "must be < %",
    exclusiveMinimum: "must be > %",
    false: "is not allowed",
    format: 'must match format "%"',
    maxContains: "must contain at most % matching items",
    maximum: "must be <= %",
    maxItems: "must have at most % items",
    maxLength: "must have at most % characters",
    maxProperties: "must have at most % properties",
    minContains: "must contain at least % matching items",
    minimum: "must be >= %",
    minItems: "must have at least % items",
    minLength: "must have at least % characters",
    minProperties: "must have at least % properties",
    multipleOf: "must be a multiple of %",
    not: "must not match the schema in not",
    oneOf: "must match exactly one schema in oneOf",
    pattern: 'must match pattern "%"',
    propertyNames: "is not allowed",
    required: "must have required property '%'",
    type: "must be %",
    uniqueItems: UNIQUE,
  }),
);

/** @param errors - each error precedes its causes, so the first one with a rule is the innermost cause. */
export function reasonOf(
  errors: readonly OutputUnit[],
  validator: Validator,
  root: Schema,
): string {
  const at = errors.findIndex(
    ({ keyword, params }) =>
      RULES.has(keyword) && (keyword !== "dependencies" || params?.missingProperty !== undefined),
  );
  const error = errors[at]!;
  const { keyword, params = {}, instanceLocation, keywordLocation } = error;
  const name = keyword === "propertyNames" ? `/${params.property}` : "";
  const path = percentDecode(instanceLocation.slice(1)) + name;
  const subject = path === "" ? "it" : `field ${shortened(path)}`;
  if (isDuplicateError(error)) return `${subject} ${UNIQUE} (uniqueItems)`;
  const value =
    params.missingProperty ??
    params.limit ??
    params.expectedType ??
    params.multipleOf ??
    params.format ??
    (keyword === "pattern" ? patternAt(keywordLocation, validator, root) : "");
  const rule = RULES.get(keyword)!.replace("%", () => String(value));
  return `${subject} ${rule} (${keyword === "false" ? (errors[at - 1] ?? error).keyword : keyword})`;
}

/** Follows an error's path through the schema. The target of a dynamic reference is not known. */
function patternAt(location: string, validator: Validator, root: Schema): string {
  let node: unknown = root;
  for (const step of location.split("/").slice(1)) {
    const name = percentDecode(step).replaceAll("~1", "/").replaceAll("~0", "~");
    const value = (node as Record<string, unknown> | undefined)?.[name];
    node =
      name === "$ref" && typeof value === "string"
        ? validator.resolve(value, node as Schema)
        : value;
  }
  return typeof node === "string" ? node : "...";
}
