/** Tests the rewriting of `#private` names in scripts/plain-properties.mjs. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repositoryRoot } from "@kvorum/base/testing";

const script = (name: string) => import(pathToFileURL(join(repositoryRoot, "scripts", name)).href);
const { readSource, withPlainProperties } = await script("plain-properties.mjs");
const { outputOf, packagesFolder, sourcesOf, workspaces } = await script("workspaces.mjs");

const evaluate = (source: string, { id = "a.ts", Base = Object } = {}) =>
  new Function("Base", `return ${withPlainProperties(source, id)}`)(Base);

test("private names become plain properties, but strings, patterns and comments stay", () => {
  const Counter = evaluate(`class {
    // Text outside ASCII must not shift the positions: ü𝄞 this.#count
    static #step = 2;
    #count = 1;
    get #text() { return \`this.#count is \${this.#count}\`; }
    #add() { this.#count += this.constructor.#step; }
    run(other) { this.#add(); return [this.#text, /\\.#count/.source, "#add", other?.#count]; }
  }`);
  const counter = new Counter();
  assert.deepEqual(counter.run(counter), ["this.#count is 3", "\\.#count", "#add", 3]);
  assert.match(Object.keys(counter).join(), /^count\$[0-9a-f]{6}$/);
});

test("classes with the same private name keep separate values", () => {
  const derived = (name: string, value: number) =>
    `class extends Base { #value = ${value}; ${name}() { return this.#value; } }`;
  const First = evaluate(derived("first", 1));
  const Second = evaluate(derived("second", 2), { id: "b.ts", Base: First });
  const inTwoFiles = new Second();
  assert.deepEqual([inTwoFiles.first(), inTwoFiles.second()], [1, 2]);
  const InOneFile = evaluate(`(Base = ${derived("first", 1)}, ${derived("second", 2)})`);
  assert.deepEqual([new InOneFile().first(), new InOneFile().second()], [1, 2]);
});

test("a nested class uses the innermost declaration of a name", () => {
  const Outer = evaluate(`class {
    #shadowed = "outer";
    #visible = "visible";
    run() {
      const inner = new (class { #shadowed = "inner"; of(o) { return [this.#shadowed, o.#visible]; } })();
      return [...inner.of(this), this.#shadowed];
    }
  }`);
  assert.deepEqual(new Outer().run(), ["inner", "visible", "outer"]);
});

test("an error class stays as it is", () => {
  const source =
    "class A extends RangeError { #secret = 1; code; get a() { return this.#secret; } }";
  assert.equal(withPlainProperties(source, "a.ts"), source);
});

test("only fields that the constructor assigns lose their declaration, and no line moves", () => {
  const source = [
    "class A {",
    "  readonly #assigned: {",
    "    size: number;",
    "  };",
    "  shown: string;",
    "  optional?: string;",
    "  #late!: string;",
    "  static shared: string;",
    "  #initialized = 1;",
    "}",
  ];
  const lines: string[] = withPlainProperties(source.join("\n"), "a.ts").split("\n");
  assert.deepEqual(
    lines.map((line) => /(\w+)(\$\w+)?[?!]?(:| =)/.exec(line)?.[1] ?? ""),
    ["", "", "", "", "", "optional", "late", "shared", "initialized", ""],
  );
});

test("a brand check fails the build, and a syntax error is left to the compiler", () => {
  const check = "class A { #a = 1; static is(value) { return #a in value; } }";
  assert.throws(() => withPlainProperties(check, "a.ts"), /a\.ts: "#a in" is not supported/);
  const invalid = "class A { #a = ; }";
  assert.equal(withPlainProperties(invalid, "a.ts"), invalid);
});

test("without the parser's addon, the build warns and keeps the private names", () => {
  const source = "class A { #a = 1; }";
  const program = `const { withPlainProperties } = await import("./scripts/plain-properties.mjs");
    process.stdout.write(withPlainProperties("${source}", "a.ts"));`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], {
    cwd: repositoryRoot,
    env: { NAPI_RS_NATIVE_LIBRARY_PATH: join(repositoryRoot, "missing.node") },
    encoding: "utf8",
  });
  assert.equal(stdout, source, stderr);
  assert.match(stderr, /^kvorum: oxc-parser has no addon/m);
});

test("classes with secrets and those of the public API keep their private names", () => {
  const excluded = [
    /^(?!core\/)/,
    /^core\/(net|locks|proto)\//,
    /\/(auth|tls|logging)\//,
    /\/(hpack|header)-/,
    /^core\/http2\/.*\/(server-call|http-stream|request-head|client-\w+|channel)\.ts$/,
    /\/(member|grpc-member|store|transport-context|url-rotation)\.ts$/,
  ];
  const sources: string[] = workspaces.flatMap(sourcesOf);
  const rewritten = sources
    .filter((path) => readSource(path) !== readFileSync(path, "utf8"))
    .map((path) => relative(packagesFolder, path));
  assert.ok(rewritten.includes("core/member/src/log/effect-loop.ts"));
  assert.deepEqual(
    rewritten.filter((path) => excluded.some((pattern) => pattern.test(path))),
    [],
  );
});

test("tests and the simulator run the rewritten code", () => {
  const path = outputOf(join(packagesFolder, "core/member/src/log/effect-loop.ts"));
  assert.match(readFileSync(path, "utf8"), /this\.drain\$[0-9a-f]{6}\(\)/);
});
