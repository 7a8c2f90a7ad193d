// Generates src/gen/schemas.ts from a release of the Go modules k8s.io/api and k8s.io/apimachinery.
// The .proto files have the field numbers and types. The JSON names, and whether an empty field is
// omitted, are only in the tags of the Go structs. src/schema.ts describes the output.

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import protobuf from "protobufjs";

const [version] = process.argv.slice(2);
if (!/^v0\.\d+\.\d+$/.test(version ?? "")) throw new Error("usage: generate.mjs v0.MINOR.PATCH");

const META = ".k8s.io.apimachinery.pkg.apis.meta.v1";
const SCALARS = { string: "s", bytes: "b", bool: "f", int32: "i", int64: "i" };
/** The messages that have their own JSON representation. */
const CUSTOM = {
  [`${META}.Time`]: "T",
  [`${META}.MicroTime`]: "M",
  [`${META}.FieldsV1`]: "J",
  ".k8s.io.apimachinery.pkg.runtime.RawExtension": "J",
  ".k8s.io.apimachinery.pkg.api.resource.Quantity": "Q",
  ".k8s.io.apimachinery.pkg.util.intstr.IntOrString": "I",
};

function download(name) {
  const args = ["mod", "download", "-json", `k8s.io/${name}@${version}`];
  return JSON.parse(execFileSync("go", args, { cwd: tmpdir() })).Dir;
}

const read = (...path) => readFileSync(join(...path), "utf8");
const root = new protobuf.Root();
/** The Go source of each protobuf package. */
const sources = new Map();
const api = download("api");
for (const module of [api, download("apimachinery")]) {
  const files = readdirSync(module, { recursive: true }).sort();
  for (const file of files.filter((name) => name.endsWith("generated.proto"))) {
    const folder = join(module, dirname(file));
    const parsed = protobuf.parse(read(module, file), root, { keepCase: true });
    const goFiles = readdirSync(folder).filter(
      (name) => name.endsWith(".go") && !/generated|_test/.test(name),
    );
    sources.set(`.${parsed.package}`, goFiles.map((name) => read(folder, name)).join("\n"));
  }
}

/** Returns the Go declarations of a message's fields, by field number. */
function goFieldsOf(type) {
  const source = sources.get(type.parent.fullName);
  // For example, `type MatchCondition v1.MatchCondition` reuses a struct of the same API group.
  const original = RegExp(`^type ${type.name} (v1\\.\\w+)$`, "m").exec(source)?.[1];
  if (original !== undefined) return goFieldsOf(type.parent.parent.lookupType(original));
  const struct = RegExp(`^type ${type.name} struct ?\\{(?:\\}|([^]*?)^\\})`, "m");
  const [, body = ""] = struct.exec(source);
  const fields = new Map();
  for (const [, declaration, tags] of body.matchAll(/^\t([^\s/][^`\n]*)`(.*)`/gm)) {
    const [name, ...options] = /json:"([^"]*)"/.exec(tags)[1].split(",");
    const number = Number(/protobuf:"\w+,(\d+)/.exec(tags)?.[1]);
    fields.set(number, { name, options, isPointer: /\s\*/.test(declaration) });
  }
  return fields;
}

/** Identical messages, which are common among API versions, are stored once. */
const messages = [];

const codes = new Map(Object.entries(CUSTOM));

function codeOf(type) {
  const name = type.fullName;
  if (!codes.has(name)) {
    codes.set(name, null);
    codes.set(name, compileMessage(type));
  }
  // The message contains itself, so it needs an index before its fields are known.
  if (codes.get(name) === null) codes.set(name, messages.push(null) - 1);
  return codes.get(name);
}

function compileMessage(type) {
  const source = sources.get(type.parent.fullName);
  if (source.includes(`\ntype ${type.name} []string`)) return "L";
  if (RegExp(`^func \\(\\w+ \\*?${type.name}\\) MarshalJSON`, "m").test(source))
    throw new Error(`${type.fullName} has its own JSON representation; add it to CUSTOM`);
  const goFields = goFieldsOf(type);
  const fields = type.fieldsArray.map((field) => {
    const go = goFields.get(field.id);
    if (go === undefined) throw new Error(`${field.fullName} has no Go declaration`);
    const shape = (field.map && "{") || (field.repeated && "[") || (go.isPointer ? "*" : "");
    const base = SCALARS[field.type] ?? codeOf(field.resolve().resolvedType);
    const omission = go.options.includes("omitzero")
      ? "?"
      : go.options.includes("omitempty")
        ? ""
        : "!";
    return `${field.id}:${go.name}:${shape}${base}${omission}`;
  });
  const text = fields.join(" ");
  const index =
    codes.get(type.fullName) ??
    (messages.includes(text) ? messages.indexOf(text) : messages.length);
  messages[index] = text;
  return index;
}

const kinds = {};
for (const [name, source] of sources) {
  if (!name.startsWith(".k8s.io.api.")) continue;
  const group = /GroupName += "(.*)"/.exec(source)[1];
  const apiVersion = [group, name.split(".").at(-1)].filter(Boolean).join("/");
  for (const type of root.lookup(name).nestedArray) {
    const isObject =
      type.fields.metadata?.resolve().resolvedType?.fullName === `${META}.ObjectMeta`;
    if (isObject && !type.name.endsWith("TemplateSpec"))
      kinds[`${apiVersion} ${type.name}`] = codeOf(type);
  }
}

const output = new URL("../src/gen/", import.meta.url);
mkdirSync(output, { recursive: true });
writeFileSync(
  new URL("schemas.ts", output),
  `// Generated by scripts/generate.mjs from k8s.io/api and k8s.io/apimachinery ${version}. Do not edit.
// Those modules are Copyright The Kubernetes Authors, and licensed under Apache-2.0.

export const KUBERNETES_VERSION = "${version.replace(/^v0\.(\d+).*/, "1.$1")}";
export const OBJECT_META = ${codeOf(root.lookupType(`${META}.ObjectMeta`))};
export const kinds: { readonly [apiVersionAndKind: string]: number } = ${JSON.stringify(kinds, null, 2)};
export const messages: readonly string[] = ${JSON.stringify(messages, null, 2)};
`,
);

const { decodeObject, toYaml } = await import("../src/index.ts");
let compared = 0;
for (const kind of Object.keys(kinds)) {
  const sample = join(
    api,
    "testdata",
    "HEAD",
    kind.replace(/^v1 /, "core/v1 ").replace(/[/ ]/g, "."),
  );
  if (!existsSync(`${sample}.pb`)) continue;
  const { object } = decodeObject(readFileSync(`${sample}.pb`), { showsManagedFields: true });
  compared++;
  if (toYaml(object) === read(`${sample}.yaml`)) continue;
  console.error(`the output differs from ${sample}.yaml`);
  process.exitCode = 1;
}
console.log(`${Object.keys(kinds).length} kinds; compared ${compared} with Kubernetes' samples`);
