/** Converts nested YAML or JSON to keys such as `db/hosts/0`. */

import { isAlias, isCollection, isMap, isScalar, isSeq, type Node, visit } from "yaml";
import { byteLength } from "./bytes.ts";
import { FormatError } from "./format-error.ts";
import {
  BULK_KEYS,
  IMPORT_BYTES,
  MAX_TOKENS,
  TOO_MANY_BYTES,
  TOO_MANY_KEYS,
  TOO_MANY_TOKENS,
} from "./limits.ts";
import { losesText, parseYaml } from "./yaml.ts";

/** Includes the levels that aliases and merge keys add, so it also stops a cycle. */
const MAX_DEPTH = 64;
/** Every key repeats the names of its parents, and V8's maps are slow for very long strings. */
const MAX_FOLDER_CHARS = 4096;

interface Child {
  /** Null for a key without a colon, as in `{a}`. */
  readonly node: unknown;
  readonly line: number;
}

function isNull(node: unknown): boolean {
  if (!isScalar(node)) return node === null;
  if (node.tag) return node.tag.endsWith(":null");
  return node.type === "PLAIN" && /^(?:~|null|Null|NULL|)$/.test(node.source!);
}

const repeated = (key: string, first: number, second: number): Error =>
  new Error(`Lines ${first} and ${second} both define "${key}". Remove one of them.`);

/** Resolves all aliases in one pass. The library searches the document for each one. */
function aliasTargets(root: Node): Map<Node, Node | undefined> {
  const anchors = new Map<string, Node>();
  const targets = new Map<Node, Node | undefined>();
  visit(root, {
    Node(_key, node) {
      if (isAlias(node)) targets.set(node, anchors.get(node.source));
      else if (node.anchor) anchors.set(node.anchor, node);
    },
  });
  return targets;
}

/** YAML would read the comments of JSON5 as parts of keys or values, and `{a:1}` as a key without a value. */
function rejectJson5(root: Node, lineAt: (offset: number) => number): void {
  visit(root, {
    Scalar(role, { type, source, range }) {
      if (type !== "PLAIN") return;
      const isComment = /(?:^|\s)\/\*|(?<![:/])\/\//.test(source!);
      if (isComment || (role === "key" && source!.includes(":")))
        throw new FormatError(
          `Line ${lineAt(range![0])} looks like JSON5, which is not supported. Convert the file to JSON, or pass --format yaml.`,
        );
    },
  });
}

/**
 * @param isGuessed - whether neither the file's name nor the user has selected YAML.
 * @throws Error if the document is invalid, or exceeds a limit after its aliases are resolved.
 */
export function flatten(text: string, document?: number, isGuessed = false) {
  const { contents, source, lineAt } = parseYaml(text, document);
  if (!isCollection(contents)) throw new FormatError("The file must be a mapping or a list.");
  if (isGuessed && contents.flow) rejectJson5(contents, lineAt);
  const targets = aliasTargets(contents);
  const lineOf = (node: unknown) => lineAt((node as Node).range![0]);
  const invalid = (line: number, reason: string) => new FormatError(`Line ${line} ${reason}.`);
  const items: { key: string; value: string }[] = [];
  const nulls: string[] = [];
  const lines = new Map<string, number>();
  let [steps, bytes] = [0, 0];

  function countStep(): void {
    if (lines.size > BULK_KEYS) throw new Error(TOO_MANY_KEYS);
    if (++steps > MAX_TOKENS) throw new Error(TOO_MANY_TOKENS);
  }

  function resolve(written: unknown): unknown {
    countStep();
    const node = isAlias(written) ? targets.get(written) : written;
    const hasTag = isCollection(node) && node.tag && !/:(?:map|seq)$/.test(node.tag);
    if (node === undefined || hasTag || (isScalar(node) && losesText(node, source)))
      throw invalid(lineOf(written), "has a value that starts with *, !, & or #. Quote it");
    return node;
  }

  function childrenOf(parent: unknown, depth: number): Map<string, Child> {
    const children = new Map<string, Child>();
    if (!isCollection(parent)) return children;
    if (depth > MAX_DEPTH)
      throw invalid(lineOf(parent), `is more than ${MAX_DEPTH} levels deep, or contains itself`);
    if (isSeq(parent))
      return new Map(parent.items.map((node, i) => [`${i}`, { node, line: lineOf(node) }]));
    let merge: Child | undefined;
    for (const { key, value: node } of parent.items) {
      const line = lineOf(key);
      if (isScalar(key) && key.type === "PLAIN" && key.source === "<<") {
        if (merge) throw repeated("<<", merge.line, line);
        merge = { node: resolve(node), line };
        continue;
      }
      const scalar = resolve(key);
      if (!isScalar(scalar)) throw invalid(line, "has a mapping or a list as a key");
      const name = String(scalar.value);
      if (children.has(name)) throw repeated(name, children.get(name)!.line, line);
      children.set(name, { node, line });
    }
    if (merge) inherit(children, merge, depth);
    return children;
  }

  /** A mapping's own keys take precedence, and then those of the earliest merged mapping. */
  function inherit(children: Map<string, Child>, { node, line }: Child, depth: number): void {
    for (const base of isSeq(node) ? node.items.map(resolve) : [node]) {
      if (!isMap(base)) throw invalid(line, "must merge a mapping");
      for (const [name, child] of childrenOf(base, depth + 1)) {
        countStep();
        if (!children.has(name)) children.set(name, child);
      }
    }
  }

  function addLeaf(key: string, node: unknown, line: number): void {
    const value = isScalar(node) ? String(node.value) : "";
    bytes += byteLength(key + value);
    if (bytes > IMPORT_BYTES) throw new Error(TOO_MANY_BYTES);
    if (lines.has(key)) throw repeated(key, lines.get(key)!, line);
    lines.set(key, line);
    if (isNull(node)) nulls.push(key);
    else items.push({ key, value });
  }

  function walk(children: Map<string, Child>, folder: string, depth: number): void {
    for (const [name, child] of children) {
      if (folder.length > MAX_FOLDER_CHARS)
        throw invalid(child.line, `has parents whose names exceed ${MAX_FOLDER_CHARS} characters`);
      const node = resolve(child.node);
      const nested = childrenOf(node, depth + 1);
      if (nested.size > 0) walk(nested, `${folder}${name}/`, depth + 1);
      else addLeaf(folder + name, node, child.line);
    }
  }

  walk(childrenOf(resolve(contents), 1), "", 1);
  return { items, lines: items.map(({ key }) => lines.get(key)!), nulls };
}
