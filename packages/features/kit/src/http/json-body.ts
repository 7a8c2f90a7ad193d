/**
 * Parses JSON request bodies strictly. An unknown field or a wrong type causes an error that names
 * the field's path.
 */

import { isUtf8 } from "node:buffer";
import { parseLeaseId } from "../calls/encoding.ts";
import { badRequest, type Problem } from "../problems.ts";

/**
 * Ignores the content type, because `curl -d` labels every body as a form.
 * @throws Problem BadRequest
 */
export function parseJsonBody(body: Buffer): unknown {
  if (!isUtf8(body)) throw badRequest("the body must be JSON in UTF-8");
  try {
    return JSON.parse(body.toString().replace(/^\uFEFF/, ""));
  } catch (error) {
    throw badRequest(`the body is not valid JSON: ${(error as Error).message}`);
  }
}

const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/**
 * A JSON object. Each getter returns undefined if the field is absent, and throws a Problem if the
 * field is invalid.
 */
export class JsonFields {
  readonly path: string;
  readonly #object: { readonly [name: string]: unknown };

  /** @param path - the location of the object in the body, such as `do[0]`; empty for the body itself. */
  constructor(value: unknown, path: string) {
    this.path = path;
    if (typeof value !== "object" || value === null || Array.isArray(value))
      throw this.error("must be an object");
    this.#object = value as { [name: string]: unknown };
  }

  /**
   * Rejects any field that is not in `names` or `bytesNames`. The fields in `bytesNames` may also
   * have the suffix `Base64`.
   */
  allow(names: readonly string[], bytesNames: readonly string[] = []): this {
    const known = [...bytesNames, ...names];
    for (const name of Object.keys(this.#object)) {
      if (known.includes(name) || bytesNames.some((base) => name === `${base}Base64`)) continue;
      throw this.error(
        `has an unknown field ${JSON.stringify(name)}; expected: ${known.join(", ")}`,
      );
    }
    return this;
  }

  has(name: string): boolean {
    return Object.hasOwn(this.#object, name) || Object.hasOwn(this.#object, `${name}Base64`);
  }

  raw(name: string): unknown {
    return this.#object[name];
  }

  string(name: string): string | undefined {
    // An unpaired surrogate has no UTF-8 encoding, and would be stored as U+FFFD.
    return this.#get(name, "a string", (value) =>
      typeof value === "string" && !/\p{Surrogate}/u.test(value) ? value : undefined,
    );
  }

  bytes(name: string): Uint8Array | undefined {
    const text = this.string(name);
    const binary = this.#get(`${name}Base64`, "base64", (value) =>
      typeof value === "string" && BASE64.test(value) && value.length % 4 === 0
        ? Buffer.from(value, "base64")
        : undefined,
    );
    if (text === undefined) return binary;
    if (binary !== undefined) throw this.error(`has both ${name} and ${name}Base64`);
    return Buffer.from(text);
  }

  boolean(name: string): boolean | undefined {
    return this.#get(name, "true or false", (value) =>
      typeof value === "boolean" ? value : undefined,
    );
  }

  integer(name: string): number | undefined {
    return this.#get(name, "a non-negative integer", (value) =>
      Number.isSafeInteger(value) && (value as number) >= 0 ? (value as number) : undefined,
    );
  }

  /** Reads a lease ID. A JSON null means no lease and is returned as 0. */
  leaseId(name: string): bigint | undefined {
    return this.#get(name, "a lease ID in hexadecimal, or null", (value) =>
      value === null
        ? 0n
        : typeof value === "string"
          ? (parseLeaseId(value) ?? undefined)
          : undefined,
    );
  }

  object(name: string): JsonFields {
    return new JsonFields(this.#object[name], this.#pathOf(name));
  }

  objects(name: string): JsonFields[] | undefined {
    return this.#get(name, "an array", (value) =>
      Array.isArray(value)
        ? value.map((item, i) => new JsonFields(item, `${this.#pathOf(name)}[${i}]`))
        : undefined,
    );
  }

  error(complaint: string): Problem {
    return badRequest(`${this.path || "the body"} ${complaint}`);
  }

  #get<Value>(
    name: string,
    expected: string,
    convert: (value: unknown) => Value | undefined,
  ): Value | undefined {
    if (!Object.hasOwn(this.#object, name)) return undefined;
    const value = convert(this.#object[name]);
    if (value === undefined) throw badRequest(`${this.#pathOf(name)} must be ${expected}`);
    return value;
  }

  #pathOf(name: string): string {
    return this.path === "" ? name : `${this.path}.${name}`;
  }
}
