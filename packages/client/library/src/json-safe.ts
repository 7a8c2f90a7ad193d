/** Makes results that contain a bigint usable with JSON.stringify(), which throws on bigints. */

/**
 * Adds a non-enumerable `toJSON()` to a result and returns the result. In JSON, IDs are hexadecimal
 * strings, as etcdctl prints them, and bytes are base64.
 *
 * Object spread does not copy the method. An enumerable method would be copied, but it would make
 * structuredClone() and postMessage() throw and would break deep comparisons with plain objects.
 */
export function jsonSafe<Result extends object>(result: Result): Result {
  return Object.defineProperty(result, "toJSON", { value: toJSON, configurable: true });
}

function toJSON(this: object): unknown {
  return plain(this);
}

function plain(value: unknown): unknown {
  if (typeof value === "bigint") return value.toString(16);
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64");
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]));
}
