/** Reads the YAML files that operators write, with errors that name the file and the field. */

import { readFileSync } from "node:fs";
import { decodeTextFile, messageOf, quoteText, utf8ToBytes } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import { parseDocument } from "yaml";

/** Adds the path to the message of any error. */
export function inFile<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new CommandError(ExitCode.Error, `${path}: ${messageOf(error)}`, error);
  }
}

export const readTextFile = (path: string): string =>
  inFile(path, () => decodeTextFile(readFileSync(path)));

export function parseYamlFile(text: string): Field {
  const document = parseDocument(text, { stringKeys: true, merge: true, logLevel: "error" });
  const [error] = [...document.errors, ...document.warnings];
  // The rest of the message quotes the line, which may hold a misplaced password.
  if (error) throw new Error(error.message.split(":\n")[0]);
  return new Field(document.toJS({ mapAsMap: true, maxAliasCount: 10_000 }), "");
}

/** A YAML value and its position. An absent or empty value is an empty mapping or list. */
export class Field {
  readonly value: unknown;
  readonly path: string;

  constructor(value: unknown, path: string) {
    this.value = value;
    this.path = path;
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
    return new Field(this.#map.get(name), this.path === "" ? name : `${this.path}.${name}`);
  }

  allow(names: readonly string[]): void {
    const unknown = this.#map.keys().find((name) => !names.includes(name));
    if (unknown === undefined) return;
    const expected = names.filter((name) => !name.endsWith("Base64")).join(", ");
    throw this.error(`has an unknown field ${quoteText(unknown)}; expected: ${expected}`);
  }

  entries(): [string, Field][] {
    if (this.has("")) throw this.error("has an empty name");
    return [...this.#map.keys()].map((name) => [name, this.get(name)]);
  }

  items(): Field[] {
    const list = this.value ?? [];
    if (!Array.isArray(list)) throw this.error("must be a list");
    return list.map((item, index) => new Field(item, `${this.path}[${index}]`));
  }

  text(): string {
    if (typeof this.value === "string" && this.value.isWellFormed()) return this.value;
    throw this.error(this.value == null ? "is missing" : "must be a string; put it in quotes");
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

  error(complaint: string): Error {
    return new Error(`${this.path || "the file"} ${complaint}`);
  }
}
