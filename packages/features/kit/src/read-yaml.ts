/** Reads the YAML files that operators write, with errors that name the line and the field. */

import { createRequire } from "node:module";
import { messageOf, quoteText, utf8ToBytes, ValueError } from "@kvorum/base";
import type * as yaml from "yaml";

type Position = readonly (string | number)[];

/**
 * @param options.schema - "failsafe" reads each scalar as a string, so that the user 007 does not become 7.
 * @throws ValueError
 */
export function readYaml(
  text: string,
  { schema = "core" }: { schema?: "core" | "failsafe" } = {},
): Field {
  // Loaded lazily, because most members have no such file.
  const library = createRequire(import.meta.url)("yaml") as typeof yaml;
  const lineCounter = new library.LineCounter();
  const document = library.parseDocument(text.replace(/\r\n?/g, "\n"), {
    schema,
    stringKeys: true,
    merge: true,
    lineCounter,
    logLevel: "error",
    // A pretty error quotes the line, which may hold a misplaced password.
    prettyErrors: false,
  });
  // In the failsafe schema, a tag does not change a value, so an unknown one is harmless.
  const [error] = [...document.errors, ...(schema === "core" ? document.warnings : [])];
  if (error)
    throw new ValueError(`line ${lineCounter.linePos(error.pos[0]).line}: ${error.message}`);
  library.visit(document, {
    Scalar(role, node) {
      // An empty string must be quoted, so that a forgotten prefix does not select every key.
      if (role !== "key" && node.type === "PLAIN" && node.value === "") node.value = null;
    },
  });
  const lineOf = (position: Position): number => {
    let node: unknown = document.contents;
    let offset = document.contents?.range[0] ?? 0;
    for (const step of position) {
      const pair = library.isMap(node)
        ? node.items.find(({ key }) => String(key) === step)
        : undefined;
      node = library.isSeq(node) ? node.items[Number(step)] : pair?.value;
      const start = pair?.key ?? node;
      if (library.isNode(start)) offset = start.range?.[0] ?? offset;
    }
    return lineCounter.linePos(offset).line;
  };
  try {
    const value: unknown = document.toJS({ mapAsMap: true, maxAliasCount: 10_000 });
    return new Field(value, "", { position: [], context: "", lineOf });
  } catch (cause) {
    // An alias has no anchor, or expands too often.
    throw new ValueError(messageOf(cause));
  }
}

interface Origin {
  readonly position: Position;
  /** Precedes the path in messages. */
  readonly context: string;
  readonly lineOf: (position: Position) => number;
}

/** A YAML value and its position. An absent or empty value is an empty mapping or list. */
export class Field {
  readonly value: unknown;
  readonly path: string;
  readonly #origin: Origin;

  constructor(value: unknown, path: string, origin: Origin) {
    this.value = value;
    this.path = path;
    this.#origin = origin;
  }

  get #map(): ReadonlyMap<string, unknown> {
    const map = this.value ?? new Map();
    if (!(map instanceof Map)) throw this.error("must be a mapping");
    return map;
  }

  has(name: string): boolean {
    return this.#map.has(name);
  }

  get(name: string): Field {
    return this.#child(this.#map.get(name), name, this.path === "" ? name : `${this.path}.${name}`);
  }

  #child(value: unknown, step: string | number, path: string): Field {
    return new Field(value, path, { ...this.#origin, position: [...this.#origin.position, step] });
  }

  /** Returns this field with another name in messages, such as "rule 2". */
  named(name: string): Field {
    return new Field(this.value, "", { ...this.#origin, context: `${name}: ` });
  }

  allow(names: readonly string[]): void {
    const unknown = this.#map.keys().find((name) => !names.includes(name));
    if (unknown === undefined) return;
    const expected = names.filter((name) => !name.endsWith("Base64")).join(", ");
    const location = this.path === "" ? "" : ` in ${this.path}`;
    const message = `unknown field ${quoteText(unknown)}${location}; expected: ${expected}`;
    throw new ValueError(this.get(unknown).locate(message));
  }

  entries(): [string, Field][] {
    if (this.has("")) throw this.error("has an empty name");
    return [...this.#map.keys()].map((name) => [name, this.get(name)]);
  }

  items(): Field[] {
    const list = this.value ?? [];
    if (!Array.isArray(list)) throw this.error("must be a list");
    return list.map((item, index) => this.#child(item, index, `${this.path}[${index}]`));
  }

  text(): string {
    if (typeof this.value === "string" && this.value.isWellFormed()) return this.value;
    if (this.value == null) throw this.error("is missing");
    throw this.error("must be a string; put it in quotes");
  }

  oneOf<Choice extends string>(choices: readonly Choice[]): Choice {
    const choice = choices.find((candidate) => candidate === this.value);
    if (choice === undefined) throw this.error(`must be one of ${choices.join(", ")}`);
    return choice;
  }

  flag(name: string): boolean {
    const { value } = this.get(name);
    if (value !== undefined && typeof value !== "boolean")
      throw this.get(name).error("must be true or false");
    return value === true;
  }

  bytes(name: string): Uint8Array | undefined {
    const binary = `${name}Base64`;
    if (!this.has(binary)) return this.has(name) ? utf8ToBytes(this.get(name).text()) : undefined;
    if (this.has(name)) throw this.error(`has both ${name} and ${binary}`);
    const text = this.get(binary).text();
    try {
      return Uint8Array.fromBase64(text);
    } catch {
      throw this.get(binary).error("must be base64");
    }
  }

  error(complaint: string): ValueError {
    const subject = this.path || (this.#origin.context ? "it" : "the file");
    return new ValueError(this.locate(`${subject} ${complaint}`));
  }

  /** Adds the line of this field to a message. A missing field has the line of its parent. */
  locate(message: string): string {
    const { lineOf, position, context } = this.#origin;
    return `line ${lineOf(position)}: ${context}${message}`;
  }
}
