/** Parses JSON and YAML for a merge, and changes single fields without reformatting the others. */

import { applyEdits, findNodeAtLocation, modify, type Node, parseTree } from "jsonc-parser";
import { type Document, isCollection, parseAllDocuments } from "yaml";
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
  const source = sourceOf(text, node);
  return node.type === "number" && source.length > 15 ? source : JSON.stringify(node.value);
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

const yamlDocuments = (text: string): Document.Parsed[] =>
  parseAllDocuments(text, { intAsBigInt: true, stringKeys: true });

function yamlTree(value: unknown): Tree {
  if (value instanceof Map)
    return fieldsOf([...value].map(([name, one]) => [String(name), yamlTree(one)]));
  if (Array.isArray(value) || value instanceof Set) return listOf([...value].map(yamlTree));
  return typeof value === "number" || typeof value === "bigint"
    ? String(value)
    : JSON.stringify(value);
}

/** A stream of documents is an object whose fields are their numbers. */
export const yaml: Syntax = {
  parse(text) {
    const documents = yamlDocuments(text);
    if (documents.some(({ errors }) => errors.length > 0)) return null;
    if (!documents.some(({ contents }) => isCollection(contents))) return null;
    return unlessInvalid(() =>
      fieldsOf(
        documents.map((one, at) => [String(at + 1), yamlTree(one.toJS({ mapAsMap: true }))]),
      ),
    );
  },
  copyFields(source, target, paths) {
    const [from, to] = [yamlDocuments(source), yamlDocuments(target)];
    for (const [number, ...path] of paths) {
      const node = from[Number(number) - 1]?.getIn(path, true);
      const document = to[Number(number) - 1];
      if (node === undefined) document?.deleteIn(path);
      else document?.setIn(path, node);
    }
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
