/** Loads each library on first use, because most clusters have no schema. */

import { createRequire } from "node:module";
import type * as ajv from "ajv";
import type * as formats from "ajv-formats/dist/formats.js";
import type * as re2js from "re2js";
import type * as yaml from "yaml";

const load = (name: string): unknown => createRequire(import.meta.url)(name);
let loadedYaml: typeof yaml | undefined;

export const libraries = {
  ajv: (module = "ajv") => load(module) as typeof ajv.Ajv,
  formats: () => (load("ajv-formats/dist/formats") as typeof formats).fullFormats,
  re2js: () => (load("re2js") as typeof re2js).RE2JS,
  yaml: () => (loadedYaml ??= load("yaml") as typeof yaml),
};
