// Checks the packages against the rules in layers.mjs, and their sources against the house rules.

import { existsSync, readFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { dirname, join, relative, sep } from "node:path";
import { citationFindings } from "./citations.mjs";
import { folderCircles } from "./import-circles.mjs";
import { folderLayers, groupOrderFindings, layers } from "./layers.mjs";
import {
  isTestCode,
  packagesFolder,
  readManifest,
  root,
  sourcesOf,
  workspaceNamed,
  workspaceOf,
  workspaces,
} from "./workspaces.mjs";

/** Folders that are pure although their package is not. */
const PURE_FOLDERS = ["core/http2/src/core/", "core/http2/src/grpc/"];
/** An impure folder in a pure package: the real clock and timers. Pure files must not import it. */
const SYSTEM_FOLDER = "core/base/src/system/";
/** The only file that may use undocumented parts of Node.js. It imports only types from Node.js. */
const INTERNALS_FILE = "core/base/src/node-internals.ts";
const NODE_INTERNAL =
  /\._[a-z]\w*|\b_(?:handle|parent|listen2)\b|getOwnPropertySymbols|httpAllowHalfOpen|\.destroySoon =|process\.binding|\b(?:latin1|hex|utf8|ascii)(?:Slice|Write)\(/;

/** The code that may use TLS directly. Everything else uses `connectTls` or `HttpClient`. */
const TLS_MODULE = /^core\/(net\/src\/tls\/|server\/src\/(tls\/|config\/cipher-suites))/;
const TLS_IMPORT = /(?<!import type [^;]*)"node:(?:tls|https|http2)"|(?<![.#\w])fetch\(/;

const BANNED_IN_PURE = [
  [/\bDate\b(?!\w)/, "Date"],
  [/\bperformance\./, "performance"],
  [/\bMath\.random\b/, "Math.random"],
  [/\bset(?:Timeout|Interval|Immediate)\b/, "timers"],
  [/\bprocess\./, "process"],
  [/\bqueueMicrotask\b/, "queueMicrotask"],
];

/**
 * Code with configurable timeouts. It must not use plain timers, which fire immediately if the
 * delay exceeds 2^31 ms.
 */
const USES_TIMERS_INTERFACE =
  /^(core\/(http2|peer|member|server|net\/src\/resolver)|client\/transport)\//;

const IMPORT =
  /^\s*(?:import|export)\b[^"';]*?\bfrom\s*"([^"\n]+)"|^\s*\}\s*from\s*"([^"\n]+)"|^\s*import\s*"([^"\n]+)"|\bimport\(\s*"([^"\n]+)"\s*\)/gm;

const dependenciesOf = (manifest) => ({
  ...manifest.dependencies,
  ...manifest.optionalDependencies,
});

const withoutComments = (text) =>
  text
    .replace(/\/\*[\s\S]*?\*\//g, (c) => c.replace(/[^\n]/g, " "))
    .replace(/(^|[^:"'`])\/\/[^\n]*/g, "$1");

/** Returns what the rules need to know about a source file. */
function readSource(file, layer) {
  const path = relative(packagesFolder, file).replaceAll(sep, "/");
  const raw = readFileSync(file, "utf8");
  const text = withoutComments(raw);
  const isTest = isTestCode(file);
  const isProduct = !isTest && !layer.testOnly;
  const isImpure = path.startsWith(SYSTEM_FOLDER) || path === INTERNALS_FILE;
  const isInPureFolder = layer.pure || PURE_FOLDERS.some((folder) => path.startsWith(folder));
  return {
    file,
    path,
    raw,
    text,
    isTest,
    isProduct,
    isPure: isProduct && isInPureFolder && !isImpure,
    isBrowser: isProduct && layer.browser && !/\/src\/(member\/|index\.ts)/.test(path),
    imports: [...text.matchAll(IMPORT)].map((match) => match.slice(1).find((part) => part)),
  };
}

function* importFindings(source, workspace, specifier) {
  if (specifier.startsWith(".")) {
    if (workspaceOf(join(dirname(source.file), specifier)) !== workspace) {
      yield `${specifier} is in another package; import that package by name`;
    }
    return;
  }
  if (
    source.isPure &&
    /^node:|^@kvorum\/base\/(system|microtask|node-internals)$/.test(specifier)
  ) {
    yield `a pure file imports ${specifier}`;
  }
  if (specifier.startsWith("node:")) return;
  if (builtinModules.includes(specifier)) yield `write node:${specifier}`;
  const [name] = /^(?:@[^/]+\/)?[^/]+/.exec(specifier);
  const { id, manifest } = workspace;
  if (name === manifest.name) return;
  const sibling = workspaceNamed(name);
  if (sibling && source.isProduct && !layers[id].imports.includes(sibling.id)) {
    yield `${id} may not import ${sibling.id}`;
  }
  const forTests = name in (manifest.devDependencies ?? {}) || name === "fast-check";
  if (!(name in dependenciesOf(manifest)) && !(source.isTest && forTests)) {
    yield `${name} is not declared in package.json`;
  }
}

function* productFindings({ path, text, isPure, isBrowser }) {
  if (isBrowser && /"node:|\bBuffer\b|\bprocess\./.test(text)) yield "browser code uses Node.js";
  if (!isBrowser && /\bAbortSignal\.any\b/.test(text))
    yield "AbortSignal.any retains its listeners; use joinSignals of @kvorum/base/system";
  for (const [pattern, what] of isPure ? BANNED_IN_PURE : []) {
    if (pattern.test(text)) yield `a pure file uses ${what}`;
  }
  if (!isBrowser && !TLS_MODULE.test(path) && TLS_IMPORT.test(text)) {
    yield "connect with connectTls or HttpClient of @kvorum/net, which apply Go's certificate rules";
  }
  const [internal] = NODE_INTERNAL.exec(text.replaceAll("._tcp", "")) ?? [];
  if (internal !== undefined && path !== INTERNALS_FILE) {
    yield `Node.js internals (${internal}) belong in ${INTERNALS_FILE}`;
  }
  if (
    USES_TIMERS_INTERFACE.test(path) &&
    /(?<![.\w])set(?:Timeout|Interval)\(|"node:timers/.test(text)
  ) {
    yield `use the timers of ${SYSTEM_FOLDER}index.ts`;
  }
  if (/(?<![.\w])import\((?!\s*"[^"]+"\s*\))|(?<!from )"@kvorum\/[^"]*"(?!\))/.test(text)) {
    yield "import a module by a string literal, so that the layers can be checked";
  }
  if (/\b(?:require|import\.meta\.url\))\(\s*"@kvorum\//.test(text)) {
    yield "load a package of this project with import, so that the layers can be checked";
  }
  if (/^export (?:let|var) /m.test(text)) yield "the bundles do not support exported variables";
}

function* styleFindings({ raw, text }) {
  yield* citationFindings(root, raw);
  if (/\b(?:TODO|FIXME|XXX|HACK)\b(?!\(#\d+\))/.test(raw)) yield "a marker without an issue number";
  if (/\b(?:test|it|describe)\.(?:only|skip|todo)\b/.test(text)) yield "a focused or skipped test";
  if (/\.stdin[?!]?\.end\([^)]/.test(text) && !/\.stdin[?!]?\.on\("error"/.test(text)) {
    yield "a child may exit before it reads its input; use endInput, or handle EPIPE";
  }
  if (/\.\.\.\{/.test(text)) {
    yield "spreading an object literal disables the check for excess properties";
  }
}

function checkFolders({ id, folder }, sources, report) {
  const src = join(folder, "src");
  const imports = new Map(
    sources.map(({ file, imports }) => [
      file,
      imports.filter((name) => name.startsWith(".")).map((name) => join(dirname(file), name)),
    ]),
  );
  for (const { folders, files } of folderCircles(imports, src, isTestCode)) {
    const names = (paths) => paths.map((path) => relative(src, path)).join(" and ");
    report(folder, `${names(folders)} import each other: see ${names(files)}`);
  }
  const order = folderLayers[id]?.split(/\s+/);
  if (order === undefined) return;
  const layerOf = (file) => {
    const [first, second] = relative(src, file).split(sep);
    return second === undefined ? order.length : order.indexOf(first);
  };
  for (const [file, targets] of imports) {
    if (isTestCode(file)) continue;
    if (layerOf(file) < 0) {
      report(file, "its folder is missing from folderLayers in scripts/layers.mjs");
      continue;
    }
    for (const target of targets.filter((one) => layerOf(one) > layerOf(file))) {
      report(file, `imports ${relative(src, target)} from a higher layer`);
    }
  }
}

/** The root manifest lists the runtime dependencies of the published package. */
function checkPublished({ id, manifest }, report) {
  const published = dependenciesOf(readManifest(root));
  for (const [name, version] of Object.entries(dependenciesOf(manifest))) {
    if (!name.startsWith("@kvorum/") && published[name] !== version) {
      report(join(root, "package.json"), `lacks ${name} ${version} of packages/${id}`);
    }
  }
}

/** @param report - called with a file and a description of each problem. */
export function checkPackages(report) {
  for (const finding of groupOrderFindings(layers))
    report(join(root, "scripts/layers.mjs"), finding);
  for (const workspace of workspaces) {
    const layer = layers[workspace.id];
    if (layer === undefined) {
      report(workspace.folder, "this package is missing from scripts/layers.mjs");
      continue;
    }
    if (!existsSync(join(workspace.folder, "README.md"))) report(workspace.folder, "no README.md");
    if (!layer.testOnly && !layer.browser) checkPublished(workspace, report);
    const sources = sourcesOf(workspace).map((file) => readSource(file, layer));
    for (const source of sources) {
      const findings = [
        ...source.imports.flatMap((name) => [...importFindings(source, workspace, name)]),
        ...(source.isProduct ? productFindings(source) : []),
        ...styleFindings(source),
      ];
      for (const finding of findings) report(source.file, finding);
    }
    checkFolders(workspace, sources, report);
  }
}
