/** Lists the subschemas of a schema, and resolves its references. */

import type { Schema, SchemaObject, ValidationOptions, Validator } from "@cfworker/json-schema";
import { type Draft, draftOf, metaSchemasOf } from "./drafts.ts";
import { libraries } from "./libraries.ts";

/** The keywords whose value maps names to subschemas. */
const MAPS = new Set(
  "$defs definitions dependencies dependentSchemas patternProperties properties".split(" "),
);
/** The keywords whose value is a subschema, or a list of them. */
const APPLICATORS = new Set(
  `additionalItems additionalProperties allOf anyOf contains else if items not oneOf prefixItems
   propertyNames then unevaluatedItems unevaluatedProperties`.split(/\s+/),
);

export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

const referencesOf = ({ $ref, $dynamicRef }: SchemaObject): string[] =>
  [$ref, $dynamicRef].filter((uri) => typeof uri === "string");

const idOf = ({ $id }: SchemaObject): string => (typeof $id === "string" ? $id : "");

/** Returns the references anywhere in a schema, including those below unknown keywords. */
const referencesIn = (schema: SchemaObject): string[] =>
  Array.from(
    JSON.stringify(schema).matchAll(/"\$(?:ref|dynamicRef|recursiveRef)":"([^"]*)/g),
    ([, uri]) => uri!,
  );

export class SchemaTree {
  readonly draft: Draft;
  /** A copy of the schema, without `$schema`. The caller may change it and its subschemas. */
  readonly root: SchemaObject;
  /** Each subschema and its JSON pointer. A reference's target outside the keywords has that reference instead. */
  readonly nodes = new Map<SchemaObject, string>();
  /** The `$schema` of each embedded resource. The root's draft applies to them too. */
  readonly embeddedDrafts: unknown[] = [];
  #metaSchemas: SchemaObject[] = [];

  /** @throws Error if the schema is not an object, or names another draft. */
  constructor(schema: unknown) {
    if (typeof schema !== "boolean" && !isObject(schema))
      throw new Error("a schema must be an object");
    const { $schema, ...root }: Record<string, unknown> =
      typeof schema === "boolean" ? { allOf: [schema] } : JSON.parse(JSON.stringify(schema));
    this.draft = draftOf($schema);
    this.root = root;
    this.#add(root, "");
    for (const node of this.nodes.keys()) {
      // The validator rejects other drafts, and the spellings of a draft's URI that `draftOf` accepts.
      if (node.$id !== undefined && node.$schema !== undefined)
        this.embeddedDrafts.push(node.$schema);
      delete node.$schema;
      // Draft 7 ignores every keyword next to $ref. The validator would still use $id as the base URI.
      if (this.draft === "7" && node.$ref !== undefined && node !== root) delete node.$id;
    }
    this.#removeUnusedIds();
  }

  /**
   * Adds the targets of all references to `nodes`.
   * @param onMissing - called for each reference whose target does not exist
   */
  followReferences(onMissing: (uri: string, node: SchemaObject) => void): void {
    const uris = [...this.nodes.keys()].flatMap(referencesOf);
    if (uris.length === 0) return;
    if (uris.some((uri) => uri.includes("//json-schema.org/")))
      this.#metaSchemas = structuredClone(metaSchemasOf(this.draft));
    const validator = this.validator();
    for (const node of this.nodes.keys()) {
      for (const uri of referencesOf(node)) {
        const target = validator.resolve(uri, node);
        if (target === undefined) onMissing(uri, node);
        else this.#add(target, uri);
      }
    }
  }

  /** Creates a validator for the current state of the schema. */
  validator(options?: ValidationOptions): Validator {
    return validatorOf([this.root, ...this.#metaSchemas], { ...options, defaultDraft: this.draft });
  }

  /** Generators and templates repeat an `$id`, or write one that is not a URL. The validator rejects both. */
  #removeUnusedIds(): void {
    const uris = referencesIn(this.root);
    const $id = idOf(this.root);
    const isBase = URL.canParse("a", URL.parse($id, "https://a")?.href);
    if (!isBase && !uris.some((uri) => uri.includes($id))) delete this.root.$id;
    if (!uris.every((uri) => /^#(\/|$)/.test(uri))) return;
    for (const node of this.nodes.keys()) {
      // Unless it is a fragment, an $id is also the base URI of the references below it.
      const id = idOf(node);
      if (id.startsWith("#") || (id !== "" && referencesIn(node).length === 0)) delete node.$id;
    }
  }

  #add(node: unknown, pointer: string): void {
    if (!isObject(node) || this.nodes.has(node)) return;
    this.nodes.set(node, pointer);
    for (const [keyword, value] of Object.entries(node)) {
      const isApplicator = APPLICATORS.has(keyword);
      if (isApplicator ? Array.isArray(value) : MAPS.has(keyword) && isObject(value)) {
        for (const [name, child] of Object.entries(value as object))
          this.#add(child, `${pointer}/${keyword}/${name}`);
      } else if (isApplicator) this.#add(value, `${pointer}/${keyword}`);
    }
  }
}

/** Creates a validator for the first schema, which can refer to the others. */
export function validatorOf(
  [root, ...others]: readonly Schema[],
  options: ValidationOptions,
): Validator {
  const validator = new (libraries.jsonSchema().Validator)(root!, options);
  for (const other of others) validator.addSchema(other);
  return validator;
}
