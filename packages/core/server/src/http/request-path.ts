/** The path and query of a request target, decoded and cleaned as Go's router does it. */

import { cleanPath as cleanKey } from "@kvorum/store";

export interface RequestPath {
  /** The decoded path. Starts with a slash or is `*`. */
  readonly path: string;
  /** The part after the question mark, as sent. */
  readonly query: string;
}

/** Parses a request target. Returns null if it is invalid. */
export function parseTarget(target: string): RequestPath | null {
  const parts = splitTarget(target);
  if (parts === null) return null;
  const { rawPath, query } = parts;
  if (!rawPath.includes("%")) return { path: rawPath, query };
  if (/%(?![0-9a-fA-F]{2})/.test(rawPath)) return null;
  // Invalid UTF-8 matches no route, so lossy decoding is fine.
  return { path: Buffer.from(unescapePath(rawPath), "latin1").toString("utf8"), query };
}

/**
 * Returns the decoded path as a binary string with one character per byte. Intended for callers
 * that accept non-UTF-8 names.
 * @param target - a target that `parseTarget` accepts.
 */
export function pathBytesOf(target: string): string {
  const rawPath = splitTarget(target)?.rawPath ?? "";
  return unescapePath(utf8BytesOf(rawPath));
}

/** Returns the UTF-8 encoding as a binary string with one character per byte. */
export function utf8BytesOf(text: string): string {
  return /[\x80-\uffff]/.test(text) ? Buffer.from(text, "utf8").toString("latin1") : text;
}

function splitTarget(target: string): { readonly rawPath: string; readonly query: string } | null {
  let rest = target;
  const absolute = /^[a-zA-Z][a-zA-Z0-9+.-]*:\/\/[^/?#]*/.exec(rest);
  if (absolute !== null) {
    rest = rest.slice(absolute[0].length);
    if (!rest.startsWith("/")) rest = `/${rest}`;
  }
  if (rest === "*") return { rawPath: "*", query: "" };
  if (!rest.startsWith("/")) return null;
  const hash = rest.indexOf("#");
  if (hash >= 0) rest = rest.slice(0, hash);
  const mark = rest.indexOf("?");
  if (mark < 0) return { rawPath: rest, query: "" };
  return { rawPath: rest.slice(0, mark), query: rest.slice(mark + 1) };
}

/**
 * Decodes percent escapes into a binary string with one character per byte. The escapes must
 * already have been validated.
 */
function unescapePath(text: string): string {
  if (!text.includes("%")) return text;
  return text.replaceAll(/%([0-9a-fA-F]{2})/g, (_all, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
}

/** Resolves empty, `.` and `..` segments. A trailing slash is preserved. */
export function cleanPath(path: string): string {
  const cleaned = cleanKey(path);
  return path.endsWith("/") && cleaned !== "/" ? `${cleaned}/` : cleaned;
}
