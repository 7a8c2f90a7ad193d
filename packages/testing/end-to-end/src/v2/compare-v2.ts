/**
 * Sends the same v2 API requests to two servers and compares the responses: status, headers, bodies
 * and indexes. Both servers are fresh single members, so their indexes match too.
 */

import assert from "node:assert/strict";
import { request as httpRequest } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { SeededRandom } from "@kvorum/base";
import { MemberProcess, type ServerCommand } from "@kvorum/testkit";
import { RequestGenerator, type V2Request } from "./request-generator.ts";

export interface CompareV2Options {
  readonly servers: readonly [ServerCommand, ServerCommand];
  readonly seed: number;
  readonly requestsCount: number;
  /**
   * If set, receives each difference and the run continues. By default the first difference fails
   * the run.
   */
  readonly onDifference?: (text: string) => void;
}

export interface V2Reply {
  readonly status: number;
  readonly headers: { readonly [name: string]: string | string[] | undefined };
  readonly body: string;
}

/** Headers whose values must match. For `presentHeaders`, only presence is compared. */
const sameHeaders = ["content-type", "x-etcd-index", "allow"];
const presentHeaders = ["x-etcd-cluster-id", "x-raft-index", "x-raft-term"];
/** Slow steps (an expiring key, a waiting watch) take seconds, so they are chosen rarely. */
const SLOW_STEP_SHARE = 150;
const EXPIRY_LIMIT_MS = 20_000;

/** Resolves with the number of requests. @throws AssertionError at the first difference. */
export async function compareV2(options: CompareV2Options): Promise<number> {
  const members = await Promise.all(
    options.servers.map((command) => MemberProcess.start({ command, flags: ["--enable-v2"] })),
  );
  try {
    return await new Comparison(
      options,
      members.map(({ clientUrl }) => clientUrl),
    ).run();
  } finally {
    await Promise.all(members.map((member) => member.dispose()));
  }
}

class Comparison {
  readonly #options: CompareV2Options;
  readonly #urls: readonly string[];
  readonly #random: SeededRandom;
  readonly #generator: RequestGenerator;
  #index = 0;
  #count = 0;

  constructor(options: CompareV2Options, urls: readonly string[]) {
    this.#options = options;
    this.#urls = urls;
    this.#random = new SeededRandom(options.seed);
    this.#generator = new RequestGenerator(this.#random);
  }

  async run(): Promise<number> {
    await this.#align();
    while (this.#count < this.#options.requestsCount) {
      const choice = this.#random.below(SLOW_STEP_SHARE);
      if (choice === 0) await this.#expire();
      else if (choice <= 3) await this.#watch();
      else await this.#both(this.#generator.next(this.#index));
    }
    return this.#count;
  }

  /**
   * Brings both servers to the same index, since each makes a different number of changes at
   * startup.
   */
  async #align(): Promise<void> {
    const fill = { method: "PUT", path: "/v2/keys/fill", body: "value=" };
    for (;;) {
      // Startup is complete once the indexes stop changing by themselves.
      const [a, b] = await this.#indexes();
      await pause(300);
      const [laterA, laterB] = await this.#indexes();
      if (a !== laterA || b !== laterB) continue;
      if (a === b) break;
      await send(this.#urls[a! < b! ? 0 : 1]!, fill);
    }
    await this.#both({ method: "DELETE", path: "/v2/keys/?recursive=true" });
    await this.#both(fill);
  }

  #indexes(): Promise<number[]> {
    return Promise.all(
      this.#urls.map(async (url) => {
        const { headers } = await send(url, { method: "GET", path: "/v2/keys/" });
        return Number(headers["x-etcd-index"]);
      }),
    );
  }

  async #both(request: V2Request): Promise<V2Reply> {
    const replies = await Promise.all(this.#urls.map((url) => send(url, request)));
    return this.#check(request, replies);
  }

  /** Compares a watch that is established before the change that triggers it. */
  async #watch(): Promise<void> {
    const path = this.#generator.key();
    const free: V2Request = { method: "PUT", path, body: "value=seen", user: "root:pw" };
    const probe = await this.#both(free);
    if (probe.status >= 300) return;
    const watch = { method: "GET", path: `${path}?wait=true`, user: "root:pw" };
    const arrivals = this.#urls.map((url) => openWatch(url, watch));
    const isWatching = await Promise.all(arrivals.map(({ hasBegun }) => hasBegun));
    if (isWatching.every(Boolean)) await this.#both(free);
    this.#check(watch, await Promise.all(arrivals.map(({ reply }) => reply)));
  }

  async #expire(): Promise<void> {
    const path = `${this.#generator.key()}-short`;
    const user = { user: "root:pw" };
    const { status } = await this.#both({ method: "PUT", path, body: "value=x&ttl=1", ...user });
    if (status >= 300) return;
    const limitMs = performance.now() + EXPIRY_LIMIT_MS;
    for (const url of this.#urls) {
      while ((await send(url, { method: "GET", path, ...user })).status === 200) {
        assert.ok(performance.now() < limitMs, `${path} does not expire`);
        await pause(100);
      }
    }
    await this.#both({ method: "GET", path, ...user });
  }

  #check(request: V2Request, [first, second]: readonly V2Reply[]): V2Reply {
    this.#count++;
    const index = Number(first!.headers["x-etcd-index"] ?? 0);
    if (index > 0) this.#index = index;
    const shown = [first, second].map((reply) => comparable(request, reply!));
    if (shown[0] !== shown[1]) {
      const [a, b] = this.#options.servers.map(({ label }) => label);
      const text =
        `seed ${this.#options.seed}, request ${this.#count}: ${JSON.stringify(request)}\n` +
        `${a}: ${shown[0]}\n${b}: ${shown[1]}`;
      if (this.#options.onDifference === undefined) assert.fail(text);
      this.#options.onDifference(text);
    }
    return first!;
  }
}

/** Formats the parts of a response that must match on both servers. */
function comparable({ path }: V2Request, { status, headers, body }: V2Reply): string {
  const lines = [String(status)];
  for (const name of sameHeaders) lines.push(`${name}: ${headers[name] ?? "-"}`);
  for (const name of presentHeaders)
    lines.push(`${name}: ${headers[name] === undefined ? "no" : "yes"}`);
  let text = body.replace(/"expiration":"[^"]*"/g, '"expiration":"T"');
  text = text.replace(/"ttl":\d+/g, (ttl) => `"ttl":${Math.round(Number(ttl.slice(6)) / 100)}`);
  // Only sorted listings have a defined order.
  if (!/sorted=(true|1)/.test(path) && text.includes('"nodes"')) {
    text = JSON.stringify(sortNodes(JSON.parse(text)));
  }
  return `${lines.join("\n")}\n\n${text}`;
}

interface Listed {
  readonly key?: string;
  readonly nodes?: readonly Listed[];
  readonly node?: Listed;
}

function sortNodes(value: Listed): Listed {
  return {
    ...value,
    ...(value.node === undefined ? {} : { node: sortNodes(value.node) }),
    ...(value.nodes === undefined
      ? {}
      : {
          nodes: value.nodes
            .map(sortNodes)
            .sort((a, b) => ((a.key ?? "") < (b.key ?? "") ? -1 : 1)),
        }),
  };
}

export function send(url: string, request: V2Request): Promise<V2Reply> {
  return openWatch(url, request).reply;
}

interface OpenedRequest {
  /**
   * Resolves when the response headers arrive: true if the watch is now active, false if the
   * request was rejected.
   */
  readonly hasBegun: Promise<boolean>;
  readonly reply: Promise<V2Reply>;
}

export function openWatch(url: string, request: V2Request): OpenedRequest {
  const { method, path, body, user } = request;
  const headers = {
    ...(user === undefined
      ? {}
      : { Authorization: `Basic ${Buffer.from(user).toString("base64")}` }),
    ...(body === undefined
      ? {}
      : {
          "Content-Type": request.contentType ?? "application/x-www-form-urlencoded",
          "Content-Length": String(Buffer.byteLength(body)),
        }),
  };
  let begun: (isAccepted: boolean) => void;
  const hasBegun = new Promise<boolean>((resolve) => {
    begun = resolve;
  });
  const reply = new Promise<V2Reply>((resolve, reject) => {
    const sent = httpRequest(`${url}${path}`, { method, headers });
    sent.on("error", reject);
    sent.on("response", (response) => {
      const status = response.statusCode ?? 0;
      begun(status === 200);
      const parts: Buffer[] = [];
      response.on("data", (part: Buffer) => parts.push(part));
      response.on("error", reject);
      response.on("end", () =>
        resolve({ status, headers: response.headers, body: Buffer.concat(parts).toString("utf8") }),
      );
    });
    sent.end(body);
  });
  return { hasBegun, reply };
}
