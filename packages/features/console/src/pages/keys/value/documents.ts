/** Parses JSON and YAML for a merge, and changes single fields without reformatting the others. */

import { applyEdits, findNodeAtLocation, modify, type Node, parseTree } from "jsonc-parser";
import {
  type Document,
  isCollection,
  isMap,
  isNode,
  isScalar,
  Lexer,
  parseAllDocuments,
  visit,
} from "yaml";
import { jsonError } from "./formats.ts";

/** An object's fields, or the canonical text of any other value. A list is one value. */
export type Tree = ReadonlyMap<string, Tree> | string;
export type Path = readonly string[];

export interface Syntax {
  /** Returns null if the text is invalid, or has a duplicate field. */
  parse(text: string): Tree | null;
  /** Gives the fields of `target` at `paths` the values that they have in `source`, or deletes them. */
  copyFields(source: string, target: string, paths: readonly Path[]): string;
}

/** Returns the same text for equal values, whatever the order of their fields. */
export function canonical(tree: Tree | undefined): string {
  if (typeof tree !== "object") return tree ?? "";
  const fields = [...tree].map(([name, value]) => `${JSON.stringify(name)}:${canonical(value)}`);
  return `{${fields.sort().join()}}`;
}

class DuplicateField extends Error {}

function fieldsOf(entries: readonly (readonly [string, Tree])[]): Tree {
  const fields = new Map(entries);
  if (fields.size < entries.length) throw new DuplicateField();
  return fields;
}

const listOf = (items: readonly Tree[]): Tree => `[${items.map(canonical).join()}]`;

/** An alias can nest a YAML value in itself, and the YAML parser throws for an undefined one. */
function unlessInvalid(parse: () => Tree | null): Tree | null {
  try {
    return parse();
  } catch (error) {
    if (
      error instanceof DuplicateField ||
      error instanceof RangeError ||
      error instanceof ReferenceError
    )
      return null;
    throw error;
  }
}

const sourceOf = (text: string, { offset, length }: Node): string =>
  text.slice(offset, offset + length);

function jsonTree(text: string, node: Node): Tree {
  const children = node.children ?? [];
  if (node.type === "array") return listOf(children.map((item) => jsonTree(text, item)));
  if (node.type === "object")
    return fieldsOf(
      children.map(({ children: pair }) => [pair![0]!.value, jsonTree(text, pair![1]!)]),
    );
  // 1.0 equals 1, but numbers that a float cannot distinguish are compared by their digits.
  if (node.type !== "number") return JSON.stringify(node.value);
  const source = sourceOf(text, node);
  return source.length > 15 || !Number.isFinite(node.value) ? source : String(node.value);
}

export const json: Syntax = {
  parse: (text) =>
    jsonError(text) === null ? unlessInvalid(() => jsonTree(text, parseTree(text)!)) : null,
  copyFields(source, target, paths) {
    const root = parseTree(source)!;
    // The library would serialize a number as a float, so it inserts a placeholder for the source text.
    const placeholder = "\0";
    const indent = /\n([ \t]+)/.exec(target)?.[1];
    const formattingOptions = { insertSpaces: indent?.[0] === " ", tabSize: indent?.length ?? 0 };
    return paths.reduce((text, path) => {
      const node = findNodeAtLocation(root, [...path]);
      const edits = modify(
        text,
        [...path],
        node && placeholder,
        indent === undefined ? {} : { formattingOptions },
      );
      const value = () => sourceOf(source, node!);
      return applyEdits(
        text,
        edits.map((edit) => ({
          ...edit,
          content: node ? edit.content.replace(JSON.stringify(placeholder), value) : edit.content,
        })),
      );
    }, target);
  },
};

/** The failsafe schema converts no scalar, so `0755`, `1.10` and the key `443` are written as read. */
const yamlDocuments = (text: string): Document.Parsed[] =>
  parseAllDocuments(text, { schema: "failsafe", resolveKnownTags: false });

/** Plain scalars that some YAML parsers do not read as strings. */
const TYPED_SCALAR = /^(?:|~|null|true|false|y|n|yes|no|on|off|[-+.\d].*)$/i;

/** Replaces the document's scalars with their canonical text, which includes the tag. */
function yamlTree(document: Document): Tree {
  visit(document, {
    Scalar(position, node) {
      if (position === "key") return;
      const isTyped = node.type === "PLAIN" && TYPED_SCALAR.test(node.value as string);
      node.value = JSON.stringify([node.tag, isTyped, node.value]);
    },
    Collection(_, node) {
      if (node.tag) node.add(document.createPair("!", node.tag));
    },
  });
  const treeOf = (value: unknown): Tree => {
    if (value instanceof Map)
      return fieldsOf([...value].map(([name, one]) => [String(name), treeOf(one)]));
    return Array.isArray(value) ? listOf(value.map(treeOf)) : String(value);
  };
  return treeOf(document.toJS({ mapAsMap: true }));
}

export function yamlComments(text: string): Set<string> {
  const tokens = [...new Lexer().lex(text)];
  // The lexer emits \x1f before the text of a scalar.
  const comments = tokens.filter((token, at) => token[0] === "#" && tokens[at - 1] !== "\x1f");
  return new Set(comments.map((comment) => comment.trimEnd()));
}

function copyYamlField(from: Document | undefined, to: Document | undefined, path: Path): void {
  const [node, replaced] = [from?.getIn(path, true), to?.getIn(path, true)];
  if (node === undefined) return void to?.deleteIn(path);
  if (isScalar(node) && isNode(replaced) && replaced.comment) node.comment ??= replaced.comment;
  const [source, target] = [from, to].map((one) => one?.getIn(path.slice(0, -1), true));
  // A new field also needs its key, which has its quotes and the comment above it.
  if (replaced === undefined && isMap(source) && isMap(target))
    target.add(source.items.find(({ value }) => value === node)!);
  else to?.setIn(path, node);
}

/**
 * A stream of documents is an object whose fields are their numbers. If it has several, each is one
 * value, because a client may have moved another document to its position.
 */
export const yaml: Syntax = {
  parse(text) {
    const documents = yamlDocuments(text);
    if (documents.some(({ errors }) => errors.length > 0)) return null;
    if (!documents.some(({ contents }) => isCollection(contents))) return null;
    const treeOf = (one: Document) =>
      documents.length > 1 ? canonical(yamlTree(one)) : yamlTree(one);
    return unlessInvalid(() => fieldsOf(documents.map((one, at) => [String(at + 1), treeOf(one)])));
  },
  copyFields(source, target, paths) {
    const [from, to] = [yamlDocuments(source), yamlDocuments(target)];
    for (const [number, ...path] of paths)
      copyYamlField(from[Number(number) - 1], to[Number(number) - 1], path);
    const options = {
      indent: /^( +)[^\s#-]/m.exec(target)?.[1]?.length ?? 2,
      indentSeq: !/^( *)[^\s#-].*:\r?\n\1- /m.test(target),
      flowCollectionPadding: /[[{] /.test(target),
      lineWidth: 0,
    };
    const text = to.map((one) => one.toString(options)).join("");
    return target.includes("\r\n") ? text.replaceAll("\n", "\r\n") : text;
  },
};
