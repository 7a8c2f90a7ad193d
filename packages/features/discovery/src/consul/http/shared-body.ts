/** JSON that several responses send. A long body is encoded once, so that each response needs no copy. */

import type { Query } from "./query.ts";
import type { Reply } from "./route.ts";

/** A shorter body is sent in one write with the headers. */
const MIN_ENCODED_LENGTH = 16 << 10;

export type SharedBody = string | Buffer;

export function shareBody(json: string): SharedBody {
  return json.length < MIN_ENCODED_LENGTH ? json : Buffer.from(json);
}

export function isSameBody(a: SharedBody, b: SharedBody): boolean {
  return typeof a === "string" || typeof b === "string" ? a === b : a.equals(b);
}

export function replyBodyOf(body: SharedBody, query: Query): Reply["body"] {
  return typeof body === "string" || query.has("pretty") ? body.toString() : { json: body };
}
