/** Converts the JSON body of /rpc to a request message. */

import { badRequest, Problem, parseJsonBody } from "@kvorum/feature-kit";
import type { FieldDescriptor, MessageDescriptor } from "@kvorum/proto";
import { jsonToProto } from "@kvorum/server/extension";

/** @throws Problem if the body is invalid, or has a misspelling that would change the request. */
export function encodeRpcBody(message: MessageDescriptor, body: Buffer): Uint8Array {
  try {
    const json = body.length === 0 ? {} : parseJsonBody(body);
    const request = encodeExactly(message, body, json);
    rejectMisspellings(message, json);
    return request;
  } catch (error) {
    throw error instanceof Problem ? error : badRequest((error as Error).message);
  }
}

/** Prefers the body's own text, because JSON.parse() has rounded the 64-bit IDs in `json`. */
function encodeExactly(message: MessageDescriptor, body: Buffer, json: unknown): Uint8Array {
  try {
    return jsonToProto(message, Buffer.from(body.toString().trim() || "{}"));
  } catch {
    // Unlike the gateway, /rpc accepts a repeated field. Any other error is thrown again here.
    return jsonToProto(message, Buffer.from(JSON.stringify(json)));
  }
}

const withoutCaseAndPunctuation = (name: string): string =>
  name.replaceAll(/[^\p{L}\d]/gu, "").toLowerCase();

/**
 * The gateway's JSON ignores unknown fields and enum names. This rejects those whose loss changes
 * the request, such as `is_learner`, which would add a voter, or `passwd`, which would set an empty
 * password.
 */
function rejectMisspellings({ fields }: MessageDescriptor, json: unknown): void {
  // A zero value means the same as an absent field.
  const given = new Map(Object.entries(json as object).filter(([, value]) => value));
  const byName = new Map(fields.map((field) => [withoutCaseAndPunctuation(field.name), field]));
  const { no_password, noPassword } = given.get("options") ?? {};
  const hasPassword = given.has("password") || given.has("hashedPassword");
  const lacksPassword = byName.has("hashedpassword") && !hasPassword && !no_password && !noPassword;
  for (const [name, value] of given) {
    const field = byName.get(withoutCaseAndPunctuation(name));
    const unknown = `unknown field ${JSON.stringify(name)}`;
    if (field === undefined) {
      if (lacksPassword) throw badRequest(`${unknown}, and the request has no "password"`);
    } else if (name === field.name || name === field.local) checkValue(field, value);
    else if (!given.has(field.name) && !given.has(field.local))
      throw badRequest(`${unknown}; did you mean "${field.name}"?`);
  }
}

function checkValue({ name, message, values }: FieldDescriptor, value: unknown): void {
  if (message !== null) for (const item of [value].flat()) rejectMisspellings(message(), item);
  if (values === null || typeof value !== "string" || Object.hasOwn(values, value)) return;
  // An unknown name selects the zero value, so that name works in any case, as in `"read"`.
  if (values[value.toUpperCase()] !== 0)
    throw badRequest(`${name} must be one of ${Object.keys(values).join(", ")}`);
}
