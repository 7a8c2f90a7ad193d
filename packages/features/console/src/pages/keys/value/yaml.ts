/** The YAML parser is large, so use-yaml.ts loads this module on first use. */

import { isCollection, isScalar, parseAllDocuments, parseDocument, visit } from "yaml";

/** Returns null if `text` is valid YAML. */
export function yamlError(text: string): string | null {
  const error = parseAllDocuments(text).flatMap(({ errors }) => errors)[0];
  return error?.message.replace(/:?\n[\s\S]*/, "") ?? null;
}

/** Rewrites JSON in block style, keeping large numbers and the order of keys. */
export function jsonToYaml(json: string): string {
  const document = parseDocument(json, { intAsBigInt: true, uniqueKeys: false });
  if (document.errors.length > 0) return json;
  visit(document, (_key, node) => {
    if (isCollection(node)) node.flow = false;
    if (isScalar(node)) delete node.type;
  });
  return document.toString({ lineWidth: 0 });
}
