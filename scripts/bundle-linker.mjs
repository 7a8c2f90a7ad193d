// Turns the ES modules that esbuild's code splitting produces into functions of one script. Only a
// script can be restored from V8's code cache, and only ES modules can be split without duplicating
// the code that they share.
//
// An import becomes a constant, so a module must not reassign an exported variable. `npm run check`
// enforces that.

import { isBuiltin } from "node:module";

const IMPORT = /\s*import\s*(?:\{([^}]*)\}\s*from\s*)?"(\.\/[^"]+)";/y;
const EXPORT = /\bexport\s*(?:\{([^}]*)\}|default\s+([\w$]+\(\)));\s*$/;
const DYNAMIC_IMPORT = /\bimport(?=\(\s*"\.\/[\w.-]+\.js"\s*\))/g;

/** Parses the list `a, b as c` into pairs of names. */
const namePairs = (list = "") =>
  list
    .split(",")
    .map((item) => item.trim().split(/\s+as\s+/))
    .filter(([name]) => name !== "")
    .map(([name, alias = name]) => [name, alias]);

const property = (key, value) => (key === value ? key : `${key}:${value}`);

/**
 * Returns a chunk as a property of the table that `loaderCode` reads. The result is
 * `prologue + body + epilogue`. `body` starts at `bodyStart` in `code`, and keeps its positions.
 */
export function linkChunk(name, code) {
  let prologue = `"./${name}"($load,$later){"use strict";`;
  let bodyStart = 0;
  IMPORT.lastIndex = 0;
  for (let match = IMPORT.exec(code); match !== null; match = IMPORT.exec(code)) {
    const bindings = namePairs(match[1]).map(([exported, local]) => property(exported, local));
    prologue += `const{${bindings}}=$load("${match[2]}");\n`;
    bodyStart = IMPORT.lastIndex;
  }
  const exports = EXPORT.exec(code);
  // The chunk of an imported CommonJS module has only a default export. As in Node.js, the
  // properties of that export are also named exports.
  const namespace =
    exports?.[2] === undefined
      ? `{${namePairs(exports?.[1]).map(([local, exported]) => property(exported, local))}}`
      : `((module)=>({...module,default:module}))(${exports[2]})`;
  // `$later` has the same length as `import`.
  const body = code.slice(bodyStart, exports?.index).replace(DYNAMIC_IMPORT, "$later");
  return { prologue, body, bodyStart, epilogue: `\nreturn ${namespace}},\n` };
}

/** Returns code that runs the chunk `main` of the table `chunks`. Other chunks are in `optional`. */
export function loaderCode({ main, optional }) {
  return `
const loaded = new Map();
const later = async (name) => load(name);
function load(name) {
  if (!loaded.has(name)) loaded.set(name, (chunks[name] ?? require("./${optional}")[name])(load, later));
  return loaded.get(name);
}
load("./${main}");
`;
}

/** An esbuild plugin that loads built-in and `external` modules with `require()`. */
export const requiredExternals = (external) => ({
  name: "required-externals",
  setup(build) {
    build.onResolve({ filter: /^[^./]/ }, ({ path, kind }) => {
      const isExternal = isBuiltin(path) || external.includes(path);
      return isExternal && kind !== "require-call" ? { path, namespace: "required" } : null;
    });
    build.onLoad({ filter: /./, namespace: "required" }, ({ path }) => ({
      contents: `module.exports = require(${JSON.stringify(path)});`,
    }));
  },
});
