/** Declares query parameters. One declaration yields the parser, its type and its OpenAPI schema. */

import { parseLeaseId } from "../calls/encoding.ts";
import { badRequest, type Problem } from "../problems.ts";

export type JsonSchema = { readonly [keyword: string]: unknown };

export interface Parameter<Value> {
  readonly description: string;
  readonly schema: JsonSchema;
  /** Completes the sentence "x must be ...". */
  readonly expected: string;
  readonly maxCount?: number;
  /**
   * Parses the parameter's values, or returns undefined if they are invalid. `values` has exactly
   * one element unless `maxCount` is set.
   */
  parse(values: readonly Buffer[]): Value | undefined;
}

export type Parameters = { readonly [name: string]: Parameter<unknown> };

export type Query<Declared extends Parameters> = {
  readonly [Name in keyof Declared]?: Declared[Name] extends Parameter<infer Value> ? Value : never;
};

function scalar<Value>(
  description: string,
  expected: string,
  schema: JsonSchema,
  parse: (text: string) => Value | undefined,
): Parameter<Value> {
  return { description, expected, schema, parse: ([value]) => parse(value!.toString("latin1")) };
}

export function bytes(description: string): Parameter<Uint8Array> {
  return {
    description,
    expected: "a string",
    schema: { type: "string" },
    parse: ([value]) => value,
  };
}

export function bytesList(description: string, maxCount: number): Parameter<readonly Uint8Array[]> {
  const schema = { type: "array", items: { type: "string" }, maxItems: maxCount };
  return { description, expected: "a string", schema, maxCount, parse: (values) => values };
}

export function boolean(description: string): Parameter<boolean> {
  const values = new Map([
    ["true", true],
    ["false", false],
  ]);
  return scalar(description, "true or false", { type: "boolean" }, (text) => values.get(text));
}

export function integer(
  description: string,
  minimum: number,
  maximum = Number.MAX_SAFE_INTEGER,
): Parameter<number> {
  const bound =
    maximum === Number.MAX_SAFE_INTEGER
      ? `of at least ${minimum}`
      : `from ${minimum} to ${maximum}`;
  return scalar(
    description,
    `an integer ${bound}`,
    { type: "integer", minimum, maximum },
    (text) => (/^\d+$/.test(text) && +text >= minimum && +text <= maximum ? +text : undefined),
  );
}

export function choice<const Value extends string>(
  description: string,
  ...values: readonly Value[]
): Parameter<Value> {
  return scalar(description, values.join(" or "), { type: "string", enum: values }, (text) =>
    values.find((value) => value === text),
  );
}

const AMOUNT = "[0-9]{1,10}(?:\\.[0-9]{1,3})?";
const DURATION = RegExp(`^(?:${AMOUNT}|(?:${AMOUNT}(?:ms|s|m|h)){1,4})$`);
const UNIT_MS: { readonly [unit: string]: number } = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/** The value is in milliseconds. */
export function duration(
  description: string,
  { minMs = 0, maxMs = Number.POSITIVE_INFINITY } = {},
): Parameter<number> {
  const sign = minMs > 0 ? "a positive" : "a";
  const bound = Number.isFinite(maxMs) ? `, at most ${maxMs / 60_000}m` : "";
  const expected = `${sign} number of seconds or a duration such as 500ms, 30s or 5m${bound}`;
  return scalar(description, expected, { type: "string", pattern: DURATION.source }, (text) => {
    if (!DURATION.test(text)) return undefined;
    let ms = 0;
    for (const [, amount, unit = "s"] of text.matchAll(/([0-9.]+)(ms|s|m|h)?/g))
      ms += Number(amount) * UNIT_MS[unit]!;
    return ms >= minMs && ms <= maxMs ? ms : undefined;
  });
}

export const LEASE_ID_SCHEMA: JsonSchema = { type: "string", pattern: "^[0-9a-fA-F]{1,16}$" };

export function leaseId(description: string): Parameter<bigint> {
  return scalar(
    description,
    "a lease ID in hexadecimal",
    LEASE_ID_SCHEMA,
    (text) => parseLeaseId(text) ?? undefined,
  );
}

export function memberId(description: string): Parameter<bigint> {
  return scalar(description, "a member ID in hexadecimal", LEASE_ID_SCHEMA, (text) =>
    /^[0-9a-f]{1,16}$/i.test(text) ? BigInt(`0x${text}`) : undefined,
  );
}

export function leaseIdOrKeep(description: string): Parameter<bigint | "keep"> {
  const schema = { anyOf: [LEASE_ID_SCHEMA, { const: "keep" }] };
  return scalar(description, "a lease ID in hexadecimal, or keep", schema, (text) =>
    text === "keep" ? text : (parseLeaseId(text) ?? undefined),
  );
}

/**
 * Parses a query string. Unknown and repeated parameters are errors, so that a misspelled condition
 * cannot turn into an unconditional write.
 * @throws Problem BadRequest
 */
export function parseQuery<Declared extends Parameters>(
  declared: Declared,
  query: string,
): Query<Declared> {
  if (query === "") return {};
  const given = new Map<string, Buffer[]>();
  for (const pair of query.split("&")) {
    if (pair === "") continue;
    const [rawName, ...rest] = pair.replaceAll("+", " ").split("=");
    const name = percentDecode(rawName!).toString();
    if (!Object.hasOwn(declared, name)) {
      const known = Object.keys(declared).join(", ") || "none";
      throw badRequest(`unknown parameter ${JSON.stringify(name)}; this route accepts: ${known}`);
    }
    const values = given.get(name) ?? [];
    const { maxCount = 1 } = declared[name]!;
    if (values.push(percentDecode(rest.join("="))) > maxCount) {
      throw badRequest(
        `${name} may be given ${maxCount === 1 ? "only once" : `at most ${maxCount} times`}`,
      );
    }
    given.set(name, values);
  }
  const parsed: { [name: string]: unknown } = {};
  for (const [name, values] of given) {
    const parameter = declared[name]!;
    parsed[name] = parameter.parse(values);
    if (parsed[name] === undefined) throw badRequest(`${name} must be ${parameter.expected}`);
  }
  return parsed as Query<Declared>;
}

export const malformedEscape = (): Problem =>
  badRequest("a % must be followed by two hexadecimal digits; write %25");

/** @param text - part of a request target, with one character per byte. @throws Problem BadRequest */
export function percentDecode(text: string): Buffer {
  if (!text.includes("%")) return Buffer.from(text, "latin1");
  const decoded = text.replaceAll(/%([0-9a-f]{2})?/gi, (_escape, digits: string | undefined) => {
    if (digits === undefined) throw malformedEscape();
    return String.fromCharCode(Number.parseInt(digits, 16));
  });
  return Buffer.from(decoded, "latin1");
}
