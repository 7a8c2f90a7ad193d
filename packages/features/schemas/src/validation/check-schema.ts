/** Finds the mistakes in a schema before it is stored. A stored schema is enforced without this check. */

import type { SchemaObject } from "@cfworker/json-schema";
import { messageOf } from "@kvorum/base";
import { compile, compilePattern } from "./compile.ts";
import { type Draft, draftOf, metaSchemasOf } from "./drafts.ts";
import { libraries } from "./libraries.ts";
import { reasonOf } from "./reasons.ts";
import { SchemaTree, validatorOf } from "./schema-tree.ts";

/** The keywords of editors, generators and OpenAPI that restrict no value. */
const ANNOTATION =
  /^(x-.*|(markdown|enum|markdownEnum)Descriptions?|(patternE|e)rrorMessage|(markdownD|d)eprecationMessage|allowComments|allowTrailingCommas?|defaultSnippets|discriminator|doNotSuggest|enumItemLabels|enumNames|example|externalDocs|fileMatch|propertyOrder|suggestSortText|tsEnumNames|tsType|xml)$/;
/** The standard's keywords that restrict no value, in any draft. */
const DESCRIPTIVE = new Set(
  `$comment $defs $id $schema $vocabulary contentEncoding contentMediaType contentSchema default definitions
   deprecated description examples readOnly title writeOnly`.split(/\s+/),
);
/** The meta-schema of 2020-12 still lists these, but they have no effect there. */
const REMOVED_IN_2020 = ["$recursiveAnchor", "$recursiveRef"];

/** Returns warnings. @throws Error if the schema is invalid, or has a keyword that would be ignored. */
export function checkSchema(schema: unknown): string[] {
  const tree = new SchemaTree(schema);
  const { draft, nodes } = tree;
  const metaSchemas = metaSchemasOf(draft);
  const validator = validatorOf(metaSchemas, { defaultDraft: draft, formatAssertions: false });
  const { valid, errors } = validator.validate(schema);
  if (!valid)
    throw new Error(`the schema is invalid: ${reasonOf(errors, validator, metaSchemas[0]!)}`);

  const known = keywordsOf(draft);
  const warnings = new Set<string>();
  for (const [node, pointer] of nodes) {
    const place = pointer === "" ? "" : ` in ${pointer}`;
    const keywords = Object.keys(node).filter(
      (name) => !DESCRIPTIVE.has(name) && !ANNOTATION.test(name),
    );
    const unknown = keywords.find((name) => !known.has(name));
    if (unknown !== undefined)
      throw new Error(`unknown keyword "${unknown}"${place}. ${adviceFor(unknown)}`);
    if (draft === "7" && node.$ref !== undefined && keywords.length > 1)
      warnings.add(`draft 7 ignores the keywords next to $ref${place}; move $ref into allOf`);
    if (
      node.format !== undefined &&
      (node.format === "url" || !Object.hasOwn(libraries.formats(), node.format))
    )
      warnings.add(`the format "${node.format}" is not checked`);
  }
  if (tree.embeddedDrafts.some((uri) => draftOf(uri) !== draft))
    throw new Error("$schema must name the same draft in all parts of a schema");
  tree.followReferences((uri) => {
    throw new Error(
      `cannot resolve the reference ${uri}. A schema can refer only to its own parts; copy the others into $defs.`,
    );
  });
  // A stored schema that does not compile would reject every value.
  compile({ schema, values: "json" });
  for (const node of nodes.keys()) checkPatterns(node);
  return [...warnings];
}

function keywordsOf(draft: Draft): Set<string> {
  const keywords = new Set(
    metaSchemasOf(draft).flatMap(({ properties = {} }) => Object.keys(properties)),
  );
  if (draft === "2020-12") for (const name of REMOVED_IN_2020) keywords.delete(name);
  return keywords.add("nullable");
}

function adviceFor(keyword: string): string {
  const draft = (["2020-12", "2019-09", "7"] as const).find((one) => keywordsOf(one).has(keyword));
  return draft === undefined
    ? `It would have no effect, so correct it, or rename it to "x-${keyword}".`
    : `It belongs to draft ${draft}; name that draft in $schema.`;
}

function checkPatterns({ pattern, patternProperties = {} }: SchemaObject): void {
  try {
    for (const source of [pattern ?? "", ...Object.keys(patternProperties)]) compilePattern(source);
  } catch (error) {
    const hint = "Patterns have RE2's syntax, without lookaround and backreferences.";
    throw new Error(`${messageOf(error)}. ${hint}`, { cause: error });
  }
}
