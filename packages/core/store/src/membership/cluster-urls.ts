/**
 * Parses member URLs and URL lists. URLs are compared, hashed and stored as strings, so
 * normalization matches Go's parser and covers only surrounding whitespace and the case of the
 * scheme. Error messages match etcd's. Host names are not resolved here. docs/spec/api.md 6;
 * docs/spec/etcd-command.md 1 and 6.
 */

import { compareBytes, utf8ToBytes } from "@kvorum/base";

/** The input is not a valid list of member URLs. */
export class UrlError extends Error {
  override readonly name = "UrlError";
}

const SCHEMES: readonly string[] = ["http", "https", "unix", "unixs"];

/**
 * Validates a member's URLs and returns them in byte order. There must be at least one URL. Each
 * must be either a unix or unixs URL, or an http or https URL with host:port and no path.
 *
 * @throws UrlError
 */
export function parseMemberUrls(texts: readonly string[]): readonly string[] {
  if (texts.length === 0) throw new UrlError("no valid URLs given");
  return texts.map(parseMemberUrl).sort(compareTexts);
}

/**
 * Validates one URL and returns it in its stored format.
 * @throws UrlError
 */
export function parseMemberUrl(text: string): string {
  const trimmed = text.trim();
  const { scheme, rest } = splitScheme(trimmed);
  if (!SCHEMES.includes(scheme)) {
    throw new UrlError(`URL scheme must be http, https, unix, or unixs: ${trimmed}`);
  }
  const url = `${scheme}:${rest}`;
  if (scheme === "unix" || scheme === "unixs") return url;
  const hasAuthority = rest.startsWith("//");
  const end = hasAuthority ? rest.slice(2).search(/[/?#]/) : -1;
  const authority = !hasAuthority ? "" : end < 0 ? rest.slice(2) : rest.slice(2, end + 2);
  const host = authority.slice(authority.lastIndexOf("@") + 1);
  checkHost(trimmed, host);
  if (!isHostPort(host)) {
    throw new UrlError(`URL address does not have the form "host:port": ${trimmed}`);
  }
  if (end >= 0 && rest[end + 2] === "/") {
    throw new UrlError(`URL must not contain a path: ${trimmed}`);
  }
  return url;
}

/**
 * Parses the value of --initial-cluster, `name=url,name=url`, in which a name may repeat. Returns
 * each name's URLs in byte order. Ignores whitespace around an entry, as a folded YAML scalar has it.
 * @throws UrlError
 */
export function parseInitialCluster(text: string): ReadonlyMap<string, readonly string[]> {
  const urlsByName = new Map<string, string[]>();
  for (const part of text.split(",").map((entry) => entry.trim())) {
    if (part === "") continue;
    const equals = part.indexOf("=");
    const name = equals < 0 ? part : part.slice(0, equals);
    const url = equals < 0 ? "" : part.slice(equals + 1);
    const urls = urlsByName.get(name);
    if (urls === undefined) urlsByName.set(name, [url]);
    else urls.push(url);
  }
  const result = new Map<string, readonly string[]>();
  for (const [name, urls] of urlsByName) result.set(name, parseMemberUrls(urls));
  return result;
}

/** Compares strings in UTF-8 byte order, as Go does. */
function compareTexts(a: string, b: string): number {
  return compareBytes(utf8ToBytes(a), utf8ToBytes(b));
}

function splitScheme(url: string): { scheme: string; rest: string } {
  const parseError = (reason: string) => new UrlError(`parse ${quoted(url)}: ${reason}`);
  for (const char of url) {
    if (char < " " || char === "\u007f") {
      throw parseError("net/url: invalid control character in URL");
    }
  }
  if (url.startsWith(":")) throw parseError("missing protocol scheme");
  const match = /^([a-zA-Z][a-zA-Z0-9+.-]*):(.*)$/s.exec(url);
  if (match !== null) return { scheme: match[1]!.toLowerCase(), rest: match[2]! };
  const firstSegment = url.split(/[/?#]/, 1)[0]!;
  if (!url.startsWith("/") && firstSegment.includes(":")) {
    throw parseError("first path segment in URL cannot contain colon");
  }
  return { scheme: "", rest: url };
}

/** Rejects hosts that Go's URL parser rejects, before the host:port check. */
function checkHost(url: string, host: string): void {
  const parseError = (reason: string) => new UrlError(`parse ${quoted(url)}: ${reason}`);
  const bad = /[\s<>"\\^`{|}]/.exec(host);
  if (bad !== null) throw parseError(`invalid character ${quoted(bad[0])} in host name`);
  const afterBracket = host.startsWith("[") ? host.indexOf("]") : 0;
  if (afterBracket < 0) throw parseError("missing ']' in host");
  const colon = host.startsWith("[") ? afterBracket + 1 : host.lastIndexOf(":");
  const port = colon < 0 ? "" : host.slice(colon);
  if (port !== "" && !/^:[0-9]*$/.test(port)) {
    throw parseError(`invalid port ${quoted(port)} after host`);
  }
}

/**
 * Whether Go's net.SplitHostPort accepts `host`: exactly one colon outside brackets, optionally
 * after a bracketed address.
 */
function isHostPort(host: string): boolean {
  return /^\[[^[\]]*\]:[^[\]:]*$/.test(host) || /^[^[\]:]*:[^[\]:]*$/.test(host);
}

/**
 * Quotes a string like Go's %q verb. The output matches Go's for the characters that occur in
 * practice.
 */
function quoted(text: string): string {
  return JSON.stringify(text).replaceAll("\u007f", "\\x7f");
}
