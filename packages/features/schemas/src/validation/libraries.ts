/** Loads each library on first use, because most clusters have no schema. */

import { createRequire } from "node:module";
import type * as jsonSchema from "@cfworker/json-schema";
import type * as formats from "ajv-formats/dist/formats.js";
import type * as re2js from "re2js";
import type * as yaml from "yaml";

const load = (name: string): unknown => createRequire(import.meta.url)(name);
let loadedYaml: typeof yaml | undefined;

export const libraries = {
  jsonSchema: () => load("@cfworker/json-schema") as typeof jsonSchema,
  formats: () => (load("ajv-formats/dist/formats") as typeof formats).fullFormats,
  re2js: () => (load("re2js") as typeof re2js).RE2JS,
  yaml: () => (loadedYaml ??= load("yaml") as typeof yaml),
};

/** Loads one of the standard's meta-schemas, of which `ajv` has copies. */
export const loadMetaSchema = (path: string): jsonSchema.SchemaObject =>
  load(`ajv/dist/refs/${path}.json`) as jsonSchema.SchemaObject;
