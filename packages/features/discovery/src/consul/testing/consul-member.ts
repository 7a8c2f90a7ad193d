/** A member that serves the Consul API and runs checks, and a minimal client for it. */

import { once } from "node:events";
import { createServer, request as httpRequest, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { until } from "@kvorum/base/testing";
import type { Extension } from "@kvorum/server/extension";
import { startTestMember } from "@kvorum/testkit/features";

export interface Sent {
  readonly body?: string | Uint8Array | object | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** The client's address, which is its node. */
  readonly from?: string;
  readonly signal?: AbortSignal;
}

export interface Received {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly index: number;
  // biome-ignore lint/suspicious/noExplicitAny: tests assert the shape
  readonly json: any;
}

/** @param line - a method and a path below /v1/, such as `GET kv/a`. */
export function sendTo(
  url: string,
  line: string,
  { body, from, headers = {}, signal }: Sent = {},
): Promise<Received> {
  const [method, path] = line.split(" ");
  const isJson = typeof body === "object" && !(body instanceof Uint8Array);
  const options = {
    method,
    path: `/v1/${path}`,
    headers,
    localAddress: from,
    signal,
    agent: false,
  };
  return new Promise((resolve, reject) => {
    httpRequest(url, options, (response) => {
      response.toArray().then((chunks) => {
        const text = Buffer.concat(chunks).toString();
        resolve({
          status: response.statusCode!,
          headers: response.headers,
          text,
          index: Number(response.headers["x-consul-index"]),
          json:
            response.headers["content-type"] === "application/json" ? JSON.parse(text) : undefined,
        });
      }, reject);
    })
      .on("error", reject)
      .end(isJson ? JSON.stringify(body) : body);
  });
}

export async function startWithConsul(
  t: TestContext,
  flags: readonly string[] = [],
  extensions?: readonly Extension[],
) {
  const member = await startTestMember(t, {
    ...(extensions && { extensions }),
    flags: ["--listen-consul-urls=http://127.0.0.1:0", ...flags],
  });
  const listening = () =>
    /"serving HTTP","address":"127\.0\.0\.1:(\d+)"/.exec(member.output.join(""));
  await until(() => listening() !== null);
  const port = Number(listening()![1]);
  const consulUrl = `http://127.0.0.1:${port}`;
  const send = (line: string, sent?: Sent) => sendTo(consulUrl, line, sent);
  /** Like `send`, but fails unless the status is 200. */
  const ok = async (line: string, sent?: Sent): Promise<Received> => {
    const response = await send(line, sent);
    if (response.status !== 200) throw new Error(`${line}: ${response.status} ${response.text}`);
    return response;
  };
  const register = (body: object, sent?: Sent) =>
    ok("PUT agent/service/register", { ...sent, body });
  /** Resolves when exactly `count` blocking queries are waiting. */
  const blocked = (count: number): Promise<void> =>
    until(async () =>
      (await (await fetch(`${member.url}/metrics`)).text()).includes(
        `kvorum_consul_blocking_queries ${count}\n`,
      ),
    );
  return { ...member, port, consulUrl, send, ok, register, blocked };
}

/** Resolves once the member runs checks, which may probe loopback. */
export async function startWithChecker(t: TestContext, flags: readonly string[] = []) {
  const member = await startWithConsul(t, [
    "--enable-catalog",
    "--health-check-allow=127.0.0.1",
    ...flags,
  ]);
  await until(
    async () => (await member.etcd.getAll({ prefix: "kvorum/catalog/checkers/" })).length > 0,
  );
  return member;
}

/** An HTTP server that responds with its name. Its `/health` fails while `isHealthy` is false. */
export async function startBackend(t: TestContext, name: string) {
  const backend = { port: 0, isHealthy: true };
  const server = createServer((request, response) => {
    response.writeHead(request.url === "/health" && !backend.isHealthy ? 503 : 200).end(name);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  backend.port = (server.address() as AddressInfo).port;
  return backend;
}
