/** A minimal HTTP client for tests of the plain API. Unlike fetch, it sends paths and headers unchanged. */

import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import { startTestMember, type TestMemberOptions } from "./test-member.ts";

export interface Sent {
  readonly body?: string | Uint8Array | object;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Received {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: tests assert the shape
  readonly json: any;
}

export interface StreamEvent {
  readonly event: string;
  readonly id?: string;
  readonly data: Received["json"];
}

export const basic = (user: string, password: string) => ({
  authorization: `Basic ${btoa(`${user}:${password}`)}`,
});

export class PlainClient {
  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
  }

  /** @param line - a method and a path below /api/v1, such as `GET /keys/a`. */
  open(line: string, { body, headers = {} }: Sent = {}): Promise<IncomingMessage> {
    const [method, path] = line.split(" ");
    const isJson = typeof body === "object" && !(body instanceof Uint8Array);
    return new Promise((resolve, reject) => {
      httpRequest(this.#url, { method, path: `/api/v1${path}`, headers, agent: false }, resolve)
        .on("error", reject)
        .end(isJson ? JSON.stringify(body) : body);
    });
  }

  async send(line: string, sent: Sent = {}): Promise<Received> {
    const response = await this.open(line, sent);
    const bytes = Buffer.concat(await response.toArray());
    const text = bytes.toString();
    const isJson = /json/.test(response.headers["content-type"] ?? "") && text !== "";
    const json = isJson ? JSON.parse(text) : undefined;
    return { status: response.statusCode!, headers: response.headers, bytes, text, json };
  }

  /** Returns the revision of the write. */
  async put(path: string, body: string | Uint8Array): Promise<number> {
    const { json, status, text } = await this.send(`PUT /keys/${path}`, { body });
    if (status > 201) throw new Error(text);
    return json.revision;
  }

  /** Returns a function that reads the next event, or null at the end of the stream. */
  async watch(t: TestContext, query: string, sent: Sent = {}) {
    const response = await this.open(`GET /watch?${query}`, sent);
    t.after(() => response.destroy());
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
    const lines = createInterface({ input: response })
      .on("error", () => {})
      [Symbol.asyncIterator]();
    return async (): Promise<StreamEvent | null> => {
      let fields: Record<string, string> = {};
      for (;;) {
        const { value: line, done } = await lines.next();
        if (done === true) return null;
        const { event, id, data } = fields;
        if (line === "" && event !== undefined) {
          return { event, ...(id === undefined ? {} : { id }), data: JSON.parse(data!) };
        }
        if (line === "") fields = {};
        const [, name = "", value = ""] = /^(\w+): (.*)$/s.exec(line) ?? [];
        fields[name] = value;
      }
    };
  }
}

export async function startWithApi(t: TestContext, options: TestMemberOptions = {}) {
  const member = await startTestMember(t, options);
  return { ...member, api: new PlainClient(member.url) };
}
