// docs/reference/library-api.md: the declarations and doc comments of the npm package.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../workspaces.mjs";
import { NOTICE } from "./markdown.mjs";

/** A top-level declaration in the compiler's output, with the doc comment directly above it. */
const DECLARATION =
  /^(?:\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n)?(?:export )?(?:declare )?((?:abstract )?(?:class|interface|type|function|const) (\w+).*\n(?:[ })\]>].*\n)*)/gm;
const RE_EXPORT = /^export (?:type )?\{([^}]*)\} from "([^"]+)";/gm;

/** Returns a declaration file's exports by name, following its re-exports. */
function exportsOf(file) {
  const text = readFileSync(file, "utf8");
  const found = new Map();
  for (const [, comment = "", code, name] of text.matchAll(DECLARATION)) {
    const overloads = found.get(name);
    if (overloads !== undefined) overloads.code += code;
    else if (new RegExp(`^export .*\\b${name}\\b`, "m").test(text)) {
      found.set(name, { comment, code });
    }
  }
  for (const [, list, from] of text.matchAll(RE_EXPORT)) {
    const source = exportsOf(join(dirname(file), from.replace(/\.js$/, ".d.ts")));
    for (const item of list.split(",").filter((one) => one.trim() !== "")) {
      const [name, alias = name] = item
        .replace(/\btype /, "")
        .trim()
        .split(" as ");
      if (!source.has(name)) throw new Error(`${file}: no declaration of ${name} in ${from}`);
      found.set(alias, source.get(name));
    }
  }
  return found;
}

/** Omits what only the compiler needs, and shows doc comments as line comments. */
function readable(code) {
  return code
    .replace(/^ *\/\*\* @deprecated Not supported.*\n.*\n/gm, "")
    .replace(/^ *protected constructor\(\);\n/gm, "")
    .replace(/^( *)\/\*\*\s([\s\S]*?)\s\*\/\n/gm, (_, indent, text) => {
      const lines = text
        .trimEnd()
        .replace(/^ *\* ?/gm, "")
        .split("\n");
      return lines.map((line) => `${`${indent}// ${line}`.trimEnd()}\n`).join("");
    })
    .replace(/^( *(?:static )?)readonly /gm, "$1");
}

function declarationSection([name, { comment, code }]) {
  const [description, ...examples] = comment.replace(/^ ?\*? ?/gm, "").split(/^@example\n/m);
  const parts = [
    `### ${name}`,
    description.replace(/^@(\w+)/gm, "- *$1*").trim(),
    ...[readable(code), ...examples].map((text) => `\`\`\`ts\n${text.trim()}\n\`\`\``),
  ];
  return `${parts.filter((part) => part !== "").join("\n\n")}\n`;
}

export function libraryPage() {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const modules = {
    kvorum: exports["."].default.types,
    "kvorum/testing": exports["./testing"].types,
    "kvorum/server": exports["./server"].types,
  };
  const sections = Object.entries(modules).map(([name, file]) => {
    const declarations = [...exportsOf(join(root, file))].sort(([a], [b]) => (a < b ? -1 : 1));
    return `## \`${name}\`\n\n${declarations.map(declarationSection).join("\n")}`;
  });
  return `# Library API

${NOTICE}

[The guide](../develop/library.md) introduces the library, with an example of each call. Treat all properties as read-only. A class that shows no
constructor is created by the library.

${sections.join("\n")}`;
}
