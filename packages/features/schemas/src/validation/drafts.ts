/** The supported drafts of JSON Schema, and their meta-schemas. */

import type { SchemaDraft, SchemaObject } from "@cfworker/json-schema";
import { loadMetaSchema } from "./libraries.ts";

export type Draft = Exclude<SchemaDraft, "4">;

const DRAFTS = new Map<string, Draft>([
  ["json-schema.org/draft-07/schema", "7"],
  ["json-schema.org/draft/2019-09/schema", "2019-09"],
  ["json-schema.org/draft/2020-12/schema", "2020-12"],
]);

const COMMON = ["core", "applicator", "validation", "meta-data", "content"];
const VOCABULARIES = {
  "2019-09": [...COMMON, "format"],
  "2020-12": [...COMMON, "format-annotation", "unevaluated"],
};

/** Returns the draft that a root's `$schema` names. @throws Error if it is not supported. */
export function draftOf(uri: unknown): Draft {
  if (uri === undefined) return "2020-12";
  const draft = typeof uri === "string" && DRAFTS.get(uri.replace(/^https?:\/\/|#$/g, ""));
  if (!draft) throw new Error("$schema must name JSON Schema draft 7, 2019-09 or 2020-12");
  return draft;
}

/** Returns the draft's meta-schema, followed by the documents that it refers to. */
export function metaSchemasOf(draft: Draft): SchemaObject[] {
  if (draft === "7") return [loadMetaSchema("json-schema-draft-07")];
  const paths = ["schema", ...VOCABULARIES[draft].map((name) => `meta/${name}`)];
  return paths.map((path) => loadMetaSchema(`json-schema-${draft}/${path}`));
}
