// npm run check: checks formatting, lint, type-aware lint, unused files and dependencies, and the
// project's own rules. Any finding fails the check.

import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { basename, dirname, join, relative, sep } from "node:path";
import { checkDocuments } from "./check-documents.mjs";
import { citationFindings } from "./citations.mjs";
import { folderCircles } from "./import-circles.mjs";
import { root } from "./setup.mjs";

/**
 * The packages that each package may import (design, section 2). A package may only import from
 * lower layers. `pure` packages must not import `node:` modules or use clocks or randomness. The
 * packages listed in `devOnly` may only be imported by tests.
 */
const layers = {
  base: { pure: true, imports: [] },
  proto: { pure: true, imports: ["base"] },
  raft: { pure: true, imports: ["base", "proto"] },
  store: { pure: true, imports: ["base", "proto"] },
  recipes: { pure: true, imports: ["base", "proto"] },
  catalog: { pure: true, imports: ["base"] },
  storage: { pure: false, imports: ["base", "proto"] },
  resolver: { pure: false, imports: ["base"] },
  net: { pure: false, imports: ["base"] },
  http2: { pure: false, imports: ["base", "net"] },
  peer: { pure: false, imports: ["base", "net", "proto", "resolver"] },
  client: { pure: false, imports: ["base", "net", "proto", "resolver", "http2", "recipes"] },
  library: { pure: false, imports: ["base", "net", "proto", "recipes", "catalog", "client"] },
  diagnosis: { pure: false, imports: ["base", "client"] },
  telemetry: { pure: false, imports: ["base"] },
  backup: { pure: false, imports: ["base", "proto", "storage", "store"] },
  member: {
    pure: false,
    imports: ["base", "proto", "raft", "store", "storage", "telemetry", "peer"],
  },
  server: {
    pure: false,
    imports: [
      ...[
        "base",
        "net",
        "proto",
        "raft",
        "recipes",
        "store",
        "storage",
        "telemetry",
        "http2",
        "peer",
      ],
      "member",
      "resolver",
    ],
  },
  // Only the packages that compose a member may import this one.
  extensions: {
    pure: false,
    imports: [
      "base",
      "net",
      "proto",
      "http2",
      "backup",
      "catalog",
      "client",
      "diagnosis",
      "library",
      "member",
      "recipes",
      "server",
      "store",
      "telemetry",
    ],
  },
  "test-server": {
    pure: false,
    imports: ["base", "extensions", "http2", "library", "peer", "server", "storage", "telemetry"],
  },
  "command-line": { pure: false, imports: ["base", "proto"] },
  proxy: {
    pure: false,
    imports: ["base", "net", "proto", "http2", "client", "command-line", "telemetry"],
  },
  etcd: {
    pure: false,
    imports: [
      ...[
        "base",
        "net",
        "proto",
        "http2",
        "peer",
        "telemetry",
        "member",
        "server",
        "client",
        "proxy",
      ],
      "command-line",
      "extensions",
    ],
  },
  etcdctl: {
    pure: false,
    imports: ["base", "net", "proto", "http2", "client", "command-line", "etcdutl"],
  },
  etcdutl: {
    pure: false,
    imports: ["base", "proto", "http2", "client", "storage", "store", "command-line"],
  },
  cli: {
    pure: false,
    imports: [
      ...["base", "net", "proto", "http2", "client", "library", "telemetry", "storage", "store"],
      ...["catalog", "command-line", "diagnosis", "backup", "etcdctl", "etcdutl", "extensions"],
    ],
  },
  // Runs in a browser. Its dependencies are compiled into the assets.
  console: { pure: false, browser: true, imports: [] },
  testkit: { pure: false, imports: ["base", "net", "proto", "http2", "client", "storage"] },
  bench: {
    pure: false,
    imports: ["base", "proto", "http2", "client", "console", "library", "testkit"],
  },
  sim: {
    pure: false,
    imports: [
      "base",
      "proto",
      "raft",
      "store",
      "storage",
      "http2",
      "peer",
      "member",
      "server",
      "testkit",
    ],
  },
};
/**
 * The folders of a package, lowest layer first. A file may import from its own folder and from
 * earlier folders. Top-level files wire the folders together. They may import from any folder, and
 * no folder may import a top-level file.
 */
const folderLayers = {
  member: [
    ...["common", "disk", "log", "snapshots", "peers", "leadership", "background", "reads"],
    ...["leases", "cluster"],
  ],
  server: [
    ...["process", "config", "memory", "metrics", "auth", "tls", "cluster", "listeners"],
    ...["services", "http", "gateway", "v2", "member", "extensions", "command"],
  ],
};
/** Only tests may import these. */
const testOnly = new Set(["testkit", "bench", "sim"]);
/** Folders that are pure although their package is not. */
const pureFolders = ["http2/src/core", "http2/src/grpc"];
/** An impure folder in a pure package: the real clock and timers. Pure files must not import it. */
const systemFolder = "base/src/system";

/** The only file that may use undocumented parts of Node.js. It imports only types from Node.js. */
const internalsFile = "base/src/node-internals.ts";
const nodeInternal =
  /\._[a-z]\w*|\b_(?:handle|parent|listen2)\b|getOwnPropertySymbols|httpAllowHalfOpen|\.destroySoon =|process\.binding|\b(?:latin1|hex|utf8|ascii)(?:Slice|Write)\(/;

const bannedInPure = [
  [/\bDate\b(?!\w)/, "Date"],
  [/\bperformance\./, "performance"],
  [/\bMath\.random\b/, "Math.random"],
  [/\bset(?:Timeout|Interval|Immediate)\b/, "timers"],
  [/\bprocess\./, "process"],
  [/\bqueueMicrotask\b/, "queueMicrotask"],
];

/**
 * Packages with configurable timeouts. They must not use plain timers, which fire immediately if
 * the delay exceeds 2^31 ms.
 */
const timedByPorts = new Set(["http2", "resolver", "peer", "client", "member", "server"]);
const timerPort = "base/src/system/index.ts";
/** The runtime dependencies of the published package, which are listed in the root manifest. */
const published = dependenciesOf(JSON.parse(readFileSync(join(root, "package.json"), "utf8")));

function dependenciesOf(manifest) {
  return { ...manifest.dependencies, ...manifest.optionalDependencies };
}

const findings = [];
const report = (file, message) => findings.push(`${relative(root, file)}: ${message}`);

function sourceFiles(directory) {
  if (!existsSync(directory)) return [];
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return sourceFiles(path);
    return /\.tsx?$/.test(entry.name) ? [path] : [];
  });
}

/**
 * Returns the specifiers of static imports, re-exports and import() calls. Other strings are
 * ignored.
 */
function importsOf(text) {
  const pattern =
    /^\s*(?:import|export)\b[^"';]*?\bfrom\s*"([^"\n]+)"|^\s*\}\s*from\s*"([^"\n]+)"|^\s*import\s*"([^"\n]+)"|\bimport\(\s*"([^"\n]+)"\s*\)/gm;
  return [...text.matchAll(pattern)].map((match) => match.slice(1).find((part) => part));
}

const isTest = (file) => /\.test\.ts$/.test(file) || file.includes("/testing/");
const withoutComments = (text) =>
  text
    .replace(/\/\*[\s\S]*?\*\//g, (c) => c.replace(/[^\n]/g, " "))
    .replace(/(^|[^:"'`])\/\/[^\n]*/g, "$1");

function checkFolderLayers(source, folders, imports) {
  const layerOf = (file) => {
    const [first, second] = relative(source, file).split(sep);
    return second === undefined ? folders.length : folders.indexOf(first);
  };
  for (const [file, targets] of imports) {
    if (isTest(file)) continue;
    if (layerOf(file) < 0) {
      report(file, "its folder is missing from folderLayers in scripts/check.mjs");
      continue;
    }
    for (const target of targets.filter((one) => layerOf(one) > layerOf(file))) {
      report(file, `imports ${relative(source, target)} from a higher layer`);
    }
  }
}

for (const name of readdirSync(join(root, "packages"))) {
  const folder = join(root, "packages", name);
  if (!existsSync(join(folder, "package.json"))) continue;
  const layer = layers[name];
  if (layer === undefined) {
    report(folder, "this package is missing from the layers in scripts/check.mjs");
    continue;
  }
  const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  const declared = new Set(Object.keys(dependenciesOf(manifest)));
  const declaredDev = new Set(Object.keys(manifest.devDependencies ?? {}));
  if (!existsSync(join(folder, "README.md"))) report(folder, "no README.md");
  for (const [dependency, version] of Object.entries(dependenciesOf(manifest))) {
    const isOutside = !dependency.startsWith("@kvorum/") && !testOnly.has(name) && !layer.browser;
    if (isOutside && published[dependency] !== version) {
      report(join(root, "package.json"), `lacks ${dependency} ${version} of packages/${name}`);
    }
  }
  for (const dependency of declared) {
    if (dependency.startsWith("@kvorum/") && !layer.imports.includes(dependency.slice(8))) {
      report(join(folder, "package.json"), `may not depend on ${dependency}`);
    }
  }

  const files = sourceFiles(join(folder, "src"));
  const imports = new Map();
  for (const file of files) {
    const raw = readFileSync(file, "utf8");
    const text = withoutComments(raw);
    const test = isTest(file);
    const pure =
      !test &&
      !file.includes(join("packages", systemFolder)) &&
      !file.endsWith(internalsFile) &&
      (layer.pure || pureFolders.some((prefix) => file.includes(join("packages", prefix))));
    imports.set(file, []);
    for (const target of importsOf(text)) {
      if (target.startsWith(".")) {
        imports.get(file).push(join(dirname(file), target));
        continue;
      }
      if (target.startsWith("node:")) {
        if (pure) report(file, `a pure file imports ${target}`);
        continue;
      }
      if (pure && /^@kvorum\/base\/(?:system|microtask|node-internals)$/.test(target)) {
        report(file, `a pure file imports ${target}`);
      }
      if (builtinModules.includes(target)) report(file, `write node:${target}`);
      const packageName = target.startsWith("@")
        ? target.split("/").slice(0, 2).join("/")
        : target.split("/")[0];
      if (packageName.startsWith("@kvorum/")) {
        const sibling = packageName.slice(8);
        const allowed = layer.imports.includes(sibling) || sibling === name;
        if (!allowed && !(test && (testOnly.has(sibling) || declaredDev.has(packageName)))) {
          report(file, `${name} may not import ${packageName}`);
        }
      }
      const known = declared.has(packageName) || (test && declaredDev.has(packageName));
      const rootDev = test && packageName === "fast-check";
      if (!known && !rootDev && packageName !== manifest.name) {
        report(file, `${packageName} is not declared in package.json`);
      }
    }
    if (layer.browser && !test && /"node:|\bBuffer\b|\bprocess\./.test(text)) {
      report(file, "browser code uses Node.js");
    }
    if (pure) {
      for (const [pattern, what] of bannedInPure) {
        if (pattern.test(text)) report(file, `a pure file uses ${what}`);
      }
    }
    if (!test && !testOnly.has(name) && !file.endsWith(internalsFile)) {
      const [use] = nodeInternal.exec(text.replaceAll("._tcp", "")) ?? [];
      if (use !== undefined) report(file, `Node.js internals (${use}) belong in ${internalsFile}`);
    }
    if (timedByPorts.has(name) && !test && !file.endsWith(join("packages", timerPort))) {
      if (/(?<![.\w])set(?:Timeout|Interval)\(|"node:timers/.test(text)) {
        report(file, `use the timers of ${timerPort}`);
      }
    }
    for (const finding of citationFindings(root, raw)) report(file, finding);
    if (/\b(?:TODO|FIXME|XXX|HACK)\b(?!\(#\d+\))/.test(raw))
      report(file, "a marker without an issue number");
    if (/\b(?:test|it|describe)\.(?:only|skip|todo)\b/.test(text))
      report(file, "a focused or skipped test");
    if (/\.\.\.\{/.test(text)) {
      report(file, "spreading an object literal disables the check for excess properties");
    }
  }

  for (const { folders, files: samples } of folderCircles(imports, join(folder, "src"), isTest)) {
    const [one, other] = folders.map((path) => relative(join(folder, "src"), path));
    const places = samples.map((file) => relative(join(folder, "src"), file)).join(" and ");
    report(folder, `${one} and ${other} import each other: see ${places}`);
  }

  if (name in folderLayers) checkFolderLayers(join(folder, "src"), folderLayers[name], imports);
}

checkDocuments(report);

function tool(command, args) {
  const result = spawnSync(command, args, { cwd: root, stdio: "inherit" });
  if (result.status !== 0) findings.push(`${basename(command)} found something`);
}
const bin = (name) => join(root, "node_modules", ".bin", name);
tool(bin("biome"), ["check", "--error-on-warnings", "."]);
tool(bin("oxlint"), ["--type-aware", "--deny-warnings", "packages"]);
tool(bin("knip"), ["--no-progress"]);
tool(process.execPath, [join(root, "packages", "proto", "scripts", "generate.mjs"), "--check"]);

for (const finding of findings) console.error(finding);
console.log(findings.length === 0 ? "check: ok" : `check: ${findings.length} findings`);
process.exitCode = findings.length === 0 ? 0 : 1;
