/**
 * Runs the scripted exchanges in exchanges.ts against a member and checks its responses.
 *
 * An exchange consists of a request, the response headers to check, and the expected response:
 *
 *   as root:pw PUT /v2/keys/a value=x        "as" and the body are optional
 *   X-Etcd-Index: @1
 *   201 {"action":"set",...}
 *
 * A body is form-encoded, or JSON if it starts with a brace. Any other content type is given in
 * brackets before the body. `@1` is the index of the section's first change, and `#1` is the same
 * index padded to 20 digits. `<time>`, `<ttl>`, `<id>`, `<number>` and `<any>` match values that
 * vary between runs.
 */

import assert from "node:assert/strict";
import { send, type V2Reply } from "./compare-v2.ts";
import type { V2Request } from "./request-generator.ts";

export interface Exchange {
  readonly request: V2Request;
  /** The request line as written in the script. */
  readonly line: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly response: string;
}

const REQUEST = /^(?:as (\S+) )?([A-Z]+) (\/\S*)(?: (?:\[(.*?)\] )?(.*))?$/;
const placeholders: { readonly [name: string]: string } = {
  time: "\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d(?:\\.\\d{1,9})?Z",
  ttl: "\\d+",
  id: "[0-9a-f]{1,16}",
  number: "\\d+(?:\\.\\d+)?",
  any: "[^]*",
};

export function parseExchanges(text: string): readonly Exchange[] {
  const exchanges: Exchange[] = [];
  let request: RegExpExecArray | null = null;
  let headers: (readonly [string, string])[] = [];
  for (const line of text.trim().split("\n")) {
    const header = /^([A-Z][A-Za-z-]+): (.*)$/.exec(line);
    if (header !== null) headers.push([header[1]!.toLowerCase(), header[2]!]);
    else if (/^\d{3}( |$)/.test(line)) {
      assert(request !== null, `an answer without a request: ${line}`);
      exchanges.push({ request: requestOf(request), line: request[0], headers, response: line });
      request = null;
      headers = [];
    } else if (line !== "") {
      request = REQUEST.exec(line);
      assert(request !== null, `neither a request nor an answer: ${line}`);
    }
  }
  return exchanges;
}

function requestOf([, user, method, path, type, body]: RegExpExecArray): V2Request {
  const isJson = body?.startsWith("{") === true;
  const contentType = type ?? (isJson ? "application/json" : undefined);
  return {
    method: method!,
    path: path!,
    ...(user === undefined ? {} : { user }),
    ...(body === undefined ? {} : { body }),
    ...(contentType === undefined ? {} : { contentType }),
  };
}

/** @throws AssertionError at the first unexpected response. */
export async function runExchanges(url: string, exchanges: readonly Exchange[]): Promise<void> {
  const base = await indexOf(url);
  const numbered = (text: string): string =>
    text
      .replace(/@(\d+)/g, (_all, index: string) => String(base + Number(index)))
      .replace(/#(\d+)/g, (_all, index: string) => String(base + Number(index)).padStart(20, "0"));
  for (const { request, line, headers, response } of exchanges) {
    const { method, path, ...rest } = request;
    const reply = await send(url, { ...rest, method, path: numbered(path) });
    const got = shown(reply);
    assert.ok(
      matches(got, numbered(response)),
      `${line}\ngot:  ${got}\nwant: ${numbered(response)}`,
    );
    for (const [name, value] of headers) {
      const found = String(reply.headers[name] ?? "none");
      assert.ok(matches(found, numbered(value)), `${line}\n${name}: ${found}, not ${value}`);
    }
  }
}

export async function indexOf(url: string): Promise<number> {
  const { headers } = await send(url, { method: "GET", path: "/v2/keys/" });
  return Number(headers["x-etcd-index"]);
}

/** Formats the status and body on one line. */
export function shown({ status, body }: V2Reply): string {
  return `${status} ${body.trimEnd()}`.trimEnd();
}

function matches(text: string, pattern: string): boolean {
  const parts = pattern.split(/<(time|ttl|id|number|any)>/);
  const source = parts.map((part, i) =>
    i % 2 === 1 ? placeholders[part]! : part.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"),
  );
  return new RegExp(`^${source.join("")}$`).test(text);
}
