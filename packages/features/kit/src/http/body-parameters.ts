/** The rule for a body that is sent to a route without one, as `curl -d` does with parameters. */

import { isDeepStrictEqual } from "node:util";
import { badRequest } from "../problems.ts";
import { bodyFields } from "./body-fields.ts";
import { type Parameter, parseQuery } from "./parameters.ts";
import type { Route } from "./route.ts";

/** Whether the body can affect a request to a route that declares none. */
export function takesBodyParameters(route: Route): boolean {
  if (route.body !== undefined) return false;
  return route.rejectsInBody !== undefined || Object.keys(route.query).length > 0;
}

/**
 * Returns the query string, extended by the fields of the body that name a parameter of the route.
 * @throws Problem BadRequest if a field is invalid, contradicts the URL or is rejected by the route.
 */
export function withBodyParameters(route: Route, queryString: string, body: Buffer): string {
  const { query: declared, rejectsInBody = [], synonymsInBody = {} } = route;
  const isStrict = rejectsInBody === "unknown";
  const given = new Map<string, string[]>();
  const names = [
    ...Object.keys({ ...declared, ...synonymsInBody }),
    ...(isStrict ? [] : rejectsInBody),
  ];
  const spelled = new Map(names.map((name) => [name.toLowerCase(), name]));
  for (const [field, value] of bodyFields(body, names)) {
    if (value === null) continue;
    // Go and .NET capitalize field names. A deletion rejects them like all other content.
    let name = isStrict ? field : (spelled.get(field.toLowerCase()) ?? field);
    if (Object.hasOwn(synonymsInBody, name)) {
      name = synonymsInBody[name]!;
      const choices = declared[name]!.schema["enum"] as readonly unknown[];
      if (!choices.includes(Buffer.isBuffer(value) ? value.toString() : value)) continue;
    }
    if (Object.hasOwn(declared, name)) {
      const parameter = declared[name]!;
      if (isUnset(value, parameter, isStrict)) continue;
      const pairs = given.getOrInsert(name, []);
      // One value above the limit is enough for parseQuery() to reject the parameter.
      for (const item of Array.isArray(value) ? value : [value]) {
        if (pairs.length > (parameter.maxCount ?? 1)) break;
        pairs.push(`${name}=${percentEncode(bytesOf(name, item, parameter))}`);
      }
    } else if (value !== false && (isStrict || rejectsInBody.includes(name))) {
      const content = name === "" ? "this content" : JSON.stringify(name.slice(0, 64));
      throw badRequest(`this route does not accept ${content} in the body; remove the body`);
    }
  }
  const inUrl = parseQuery(declared, queryString);
  const merged = queryString === "" ? [] : [queryString];
  for (const [name, pairs] of given) {
    if (pairs.length === 0) continue;
    const added = pairs.join("&");
    const inBody = parseQuery(declared, added)[name];
    if (inUrl[name] === undefined) merged.push(added);
    else if (!isDeepStrictEqual(inUrl[name], inBody))
      throw badRequest(`${name} has different values in the URL and in the body`);
  }
  return merged.join("&");
}

/**
 * Clients send empty values for fields that they have not set. In a deletion, an empty value may be
 * an unset shell variable, so only the zero value of a JSON string field is treated as unset.
 */
function isUnset(value: unknown, { schema }: Parameter<unknown>, isStrict: boolean): boolean {
  if (isStrict) return value === "" && schema["type"] === "string";
  return value === "" || (Buffer.isBuffer(value) && value.length === 0);
}

/** @throws Problem BadRequest if the value has no exact equivalent in a URL. */
function bytesOf(name: string, value: unknown, { expected }: Parameter<unknown>): Buffer {
  if (Buffer.isBuffer(value)) return value;
  const isExact =
    value === undefined ||
    typeof value === "boolean" ||
    (typeof value === "string" && value.isWellFormed()) ||
    (typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER);
  if (!isExact) throw badRequest(`${name} must be ${expected}`);
  return Buffer.from(String(value ?? ""));
}

function percentEncode(bytes: Buffer): string {
  return bytes
    .toString("latin1")
    .replaceAll(/[^\w./-]/g, (char) => `%${char.charCodeAt(0).toString(16).padStart(2, "0")}`);
}
