// Makes the objects that stand for modules in a bundle cheaper, since every start makes them all.
//
// - `export * as name`: esbuild defines a getter for each export, which may get its value later.
//   Functions have theirs from the start. They become plain properties of a literal without a
//   prototype, which V8 makes as one hash table, and not with a hidden class for each of the six hundred
//   codecs of etcd's API. `name.export` becomes the export itself; esbuild lets no inner name hide that.
//   A namespace that nothing mentions after that is left out.
// - `import` of a module of Node's: esbuild copies all its properties for each file that imports it.
//   One copy does for all.

const NAMESPACE =
  /^var ([\w$]+) = \{\};\n__export\(\1, \{\n((?: {2}[\w$]+: \(\) => [\w$]+,?\n)*)\}\);$/gm;
const EXPORT = /(\S+): \(\) => ([\w$]+)/g;
const MEMBER = /(?<![\w$]|[^.]\.)[\w$]+_exports\d*\.[\w$]+/g;
/** A statement `var { a, b: c } = name;`, or the same as an assignment in parentheses. */
const TAKEN_APART = /^( *(?:var |const |\())\{ ([\w$:, ]+) \} = ([\w$]+_exports\d*)(?=\)?;$)/gm;
const FUNCTION = /^(?:async )?function\*? ([\w$]+)\(/gm;

const COPY = "var __toESM = (mod, isNodeMode, target) => (";
const ONE_COPY = [
  "var __copies = new Map()",
  "__toESM = (mod, isNodeMode) => __copies.get(mod) ?? __copies.set(mod, __copy(mod, isNodeMode)).get(mod)",
  "__copy = (mod, isNodeMode, target) => (",
].join(", ");

/** Lines stay where they are. */
export function quickNamespaces(code) {
  return withPlainProperties(code).replace(COPY, ONE_COPY);
}

function oneByOne(_, start, names, namespace) {
  const pairs = names.split(", ").map((pair) => pair.split(": "));
  return start + pairs.map(([name, local = name]) => `${local} = ${namespace}.${name}`).join(", ");
}

function withPlainProperties(code) {
  const functions = new Set(Array.from(code.matchAll(FUNCTION), ([, name]) => name));
  const values = new Map();
  for (const [, namespace, lines] of code.matchAll(NAMESPACE)) {
    for (const [, name, value] of lines.matchAll(EXPORT)) values.set(`${namespace}.${name}`, value);
  }
  const direct = code
    .replace(TAKEN_APART, oneByOne)
    .replace(MEMBER, (member) => values.get(member) ?? member);
  return direct.replace(NAMESPACE, (definition, namespace, lines, at) => {
    const isUsed =
      direct.indexOf(namespace) < at || direct.includes(namespace, at + definition.length);
    if (!isUsed) return definition.replace(/.+/g, "");
    const exported = Array.from(lines.matchAll(EXPORT));
    const plain = exported.filter(([, , value]) => functions.has(value));
    const others = exported.filter(([, , value]) => !functions.has(value));
    const properties = plain.map(([, name, value]) => `  ${name}: ${value},\n`).join("");
    const getters = others.map(([getter]) => `  ${getter},\n`).join("");
    return `var ${namespace} = { __proto__: null,\n${properties}}; __export(${namespace}, {\n${getters}});`;
  });
}
