/** Reads `kvorum.yaml` and the files that it lists, and validates them without a cluster. */

import { hash } from "node:crypto";
import { isAbsolute, join } from "node:path";
import { type AccessFile, checkAccessFile, readAccessFile } from "@kvorum/access/planner";
import type { Session } from "@kvorum/feature-kit/command";
import { inFile, readTextFile } from "@kvorum/feature-kit/text-files";
import { type Field, readYaml } from "@kvorum/feature-kit/yaml";
import {
  type ListedSource,
  problemsOf,
  readListedSource,
  valuesOf,
} from "@kvorum/key-files/planner";
import {
  type ListedRule,
  RESERVED_PREFIX,
  readRule,
  VALUE_FORMATS,
  violationsOf,
} from "@kvorum/schemas/planner";

const PARTS = ["access", "schemas", "keys"];
/** The flags of `kvorum import` that an item of `keys` can have as fields, besides `flatten`. */
const IMPORT_FLAGS = ["format", "document", "as-key", "strip-prefix", "empty-values"];
const DIGEST_LENGTH = 24;

/** A part that `kvorum.yaml` omits is null. */
export interface Folder {
  readonly access: AccessFile | null;
  readonly rules: readonly ListedRule[] | null;
  readonly sources: readonly ListedSource[];
  /** The values that are invalid in any cluster. */
  readonly problems: readonly string[];
  readonly digest: string;
}

export function readFolder(session: Session, directory: string): Folder {
  const path = join(directory, "kvorum.yaml");
  const text = readTextFile(path);
  const manifest = inFile(path, () => parseManifest(text, directory));
  const access = manifest.access === null ? null : readAccessFile(manifest.access);
  if (access) checkAccessFile(access, session.flags.bool("prune"));
  const rules = manifest.schemas?.map((one) => readRule(session, one, one.path)) ?? null;
  const sources = manifest.keys.map((one) =>
    readListedSource(session, one.prefix, one.path, one.words),
  );
  const content = [
    access?.text,
    rules?.map(({ record }) => record),
    sources.map(({ prefix, digest }) => [prefix, digest]),
  ];
  return {
    access,
    rules,
    sources,
    problems: [...problemsOf(sources), ...violationsOf(rules ?? [], valuesOf(sources))],
    digest: hash("sha256", JSON.stringify(content)).slice(0, DIGEST_LENGTH),
  };
}

function parseManifest(text: string, directory: string) {
  const file = readYaml(text);
  file.allow(PARTS);
  const listed = PARTS.filter((name) => file.has(name));
  if (listed.length === 0) throw file.error(`lists none of ${PARTS.join(", ")}`);
  // With --prune, an omitted part and an empty one have opposite effects.
  const blank = listed.find((name) => file.get(name).value === null);
  if (blank !== undefined) throw file.get(blank).error("has no value; complete it, or remove it");

  const pathOf = (field: Field): string => {
    if (field.text() === "") throw field.error("is empty");
    const path = isAbsolute(field.text()) ? field.text() : join(directory, field.text());
    // `kvorum import` would read standard input.
    return path === "-" ? "./-" : path;
  };
  const schemas = file
    .get("schemas")
    .entries()
    .map(([prefix, field]) => {
      checkNotReserved(prefix, field);
      if (!(field.value instanceof Map))
        return { prefix, path: pathOf(field), values: "json" as const };
      field.allow(["from", "values"]);
      const values = VALUE_FORMATS.find((one) => one === (field.get("values").value ?? "json"));
      if (values === undefined) throw field.get("values").error("must be json or yaml");
      return { prefix, path: pathOf(field.get("from")), values };
    });
  const prefixes = new Set<string>();
  const keys = file
    .get("keys")
    .items()
    .map((item) => {
      item.allow(["prefix", "from", "flatten", ...IMPORT_FLAGS]);
      const field = item.get("prefix");
      const prefix = field.text();
      if (!prefix.endsWith("/")) throw field.error("must end with a slash");
      if (prefixes.has(prefix)) throw field.error("repeats an earlier prefix");
      prefixes.add(checkNotReserved(prefix, field));
      const words = IMPORT_FLAGS.filter((name) => item.has(name)).map((name) => {
        const { value } = item.get(name);
        return `--${name}=${name === "document" ? String(value) : item.get(name).text()}`;
      });
      if (item.flag("flatten")) words.push("--flatten");
      return { prefix, path: pathOf(item.get("from")), words };
    });
  return {
    access: file.has("access") ? pathOf(file.get("access")) : null,
    schemas: file.has("schemas") ? schemas : null,
    keys,
  };
}

function checkNotReserved(prefix: string, field: Field): string {
  if (!prefix.startsWith(RESERVED_PREFIX)) return prefix;
  throw field.error(`is under ${RESERVED_PREFIX}, whose keys belong to Kvorum`);
}
