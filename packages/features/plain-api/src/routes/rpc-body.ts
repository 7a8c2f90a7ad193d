/** Converts the JSON body of /rpc to a request message. */

import { badRequest, Problem, parseJsonBody } from "@kvorum/feature-kit";
import type { MessageDescriptor } from "@kvorum/proto";
import { jsonToProto } from "@kvorum/server/extension";

/** @throws Problem if the body is invalid, or has a misspelling that would change the request. */
export function encodeRpcBody(message: MessageDescriptor, body: Buffer): Uint8Array {
  try {
    const json = body.length === 0 ? {} : parseJsonBody(body);
    const request = encodeExactly(message, body, json);
    rejectLostPassword(message, json);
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

/** Unknown fields are ignored, so one such as `passwd` would set an empty password. */
function rejectLostPassword({ fields }: MessageDescriptor, json: unknown): void {
  const known = new Set(fields.flatMap(({ name, local }) => [name, local]));
  // A zero value means the same as an absent field.
  const given = new Map(Object.entries(json as object).filter(([, value]) => value));
  const { no_password, noPassword } = given.get("options") ?? {};
  const hasPassword = given.has("password") || given.has("hashedPassword");
  if (!known.has("hashedPassword") || hasPassword || no_password || noPassword) return;
  const unknown = given.keys().find((name) => !known.has(name));
  if (unknown !== undefined)
    throw badRequest(`unknown field ${JSON.stringify(unknown)}, and the request has no "password"`);
}
