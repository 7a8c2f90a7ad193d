/** Takes a request through the browser checks, routing, authentication and its route's handler. */

import { type CatalogView, parseAddress } from "@kvorum/catalog";
import {
  auditProblem,
  auditRequest,
  BrowserGuard,
  type Caller,
  Calls,
  OutputBudget,
  Problem,
  percentDecode,
  ResponseOutput,
  setSafetyHeaders,
} from "@kvorum/feature-kit";
import { BodyReading, type ExtensionHost, type HttpExchange } from "@kvorum/server-core/extension";
import { describe, httpError, toProblem, unsupported } from "../errors.ts";
import { MAX_UNSENT_BYTES } from "../limits.ts";
import { Query } from "./query.ts";
import type { Reply, Route } from "./route.ts";
import { identify } from "./token.ts";

const NO_BODY = Buffer.alloc(0);
const TEXT = "text/plain; charset=utf-8";
/** The maximum length of request text that is quoted in a log entry. */
const MAX_LOGGED_LENGTH = 512;

export interface DispatcherOptions {
  readonly routes: readonly Route[];
  readonly view: CatalogView;
  readonly onResponse: (status: number) => void;
}

/** Filled in once the request is authenticated, so that a later denial can name the user. */
interface Sender {
  caller: Caller | null;
}

export class Dispatcher {
  readonly #host: ExtensionHost;
  readonly #options: DispatcherOptions;
  readonly #guard: BrowserGuard;
  readonly #bodies: BodyReading;
  readonly #budget: OutputBudget;

  constructor(host: ExtensionHost, options: DispatcherOptions) {
    this.#host = host;
    this.#options = options;
    this.#guard = new BrowserGuard(host);
    this.#bodies = new BodyReading(host.timers);
    this.#budget = new OutputBudget(host.timers, MAX_UNSENT_BYTES);
  }

  async handle(exchange: HttpExchange, queryString: string): Promise<void> {
    setSafetyHeaders(exchange);
    const output = new ResponseOutput(exchange, this.#budget);
    // Collapse repeated slashes. Consul redirects such a path to the collapsed path.
    const path = /^(?:\w+:\/\/[^/]*)?([^?#]*)/.exec(exchange.target)![1]!.replace(/\/+/g, "/");
    const query = new Query(queryString);
    const sender: Sender = { caller: null };
    let reply: Reply;
    try {
      this.#checkBrowser(exchange);
      reply =
        exchange.method === "OPTIONS"
          ? { status: 204, body: "" }
          : await this.#serve(exchange, path, query, sender);
    } catch (error) {
      const problem = toProblem(error);
      if (problem === null) throw error;
      if (problem.code === "Canceled") return;
      await auditProblem(this.#host, exchange, problem, sender.caller, "consul");
      const failure = describe(problem);
      // Log the rejection, because some clients discard error responses. The query is omitted,
      // because it may contain a token.
      this.#host.log.warn("rejected a request", {
        request: `${exchange.method} ${path}`.slice(0, MAX_LOGGED_LENGTH),
        "remote-address": exchange.remoteAddress,
        status: failure.status,
        error: failure.message.slice(0, MAX_LOGGED_LENGTH),
      });
      reply = { status: failure.status, body: Buffer.from(failure.message) };
    }
    this.#send(exchange, output, reply, query.has("pretty"));
  }

  #checkBrowser(exchange: HttpExchange): void {
    this.#guard.check(exchange);
    if (exchange.header("origin") === undefined) return;
    exchange.setHeader(
      "Access-Control-Allow-Headers",
      "Authorization, Content-Type, X-Consul-Token",
    );
    exchange.setHeader(
      "Access-Control-Expose-Headers",
      "X-Consul-Index, X-Consul-KnownLeader, X-Consul-LastContact",
    );
  }

  async #serve(exchange: HttpExchange, path: string, query: Query, sender: Sender): Promise<Reply> {
    const host = this.#host;
    const route = this.#findRoute(exchange, path);
    query.rejectOthers(route.parameters ?? []);
    for (const name of ["x-consul-namespace", "x-consul-partition"]) {
      if ((exchange.header(name) || "default") !== "default")
        throw unsupported(`The header ${name}`);
    }
    this.#checkDatacenter(route, query.get("dc") ?? "");
    const isBlocking = route.method === "GET" && query.has("index");
    exchange.respondsAfterHalfClose = !isBlocking;
    const body =
      route.maxBodyBytes === undefined
        ? NO_BODY
        : await this.#readBody(exchange, route.maxBodyBytes);
    const caller = await identify(host, exchange, query);
    sender.caller = caller;
    const calls = new Calls(host, caller);
    const abort = new AbortController();
    const cancel = (code: "Canceled" | "Stopped"): void => {
      calls.cancel(new Problem(code));
      abort.abort();
    };
    const stop = (): void => cancel("Stopped");
    exchange.onGone(() => cancel("Canceled"));
    if (isBlocking) host.stopping.addEventListener("abort", stop);
    if (isBlocking && host.stopping.aborted) stop();
    const handle = () =>
      route.handle({
        target: percentDecode(path.slice(`/v1/${route.path}`.length)),
        query,
        body,
        clientHost: clientHostOf(exchange),
        isAnonymous: host.replica.isAuthEnabled && caller.identity === undefined,
        calls,
        budget: this.#budget,
        signal: abort.signal,
      });
    try {
      // Writes and KV reads are audited as the calls that they make. Other reads make no call.
      if (route.method !== "GET" || route.path === "kv/") return await handle();
      return await auditRequest({ api: "consul", exchange, calls }, { verb: "read" }, handle);
    } finally {
      host.stopping.removeEventListener("abort", stop);
    }
  }

  #findRoute(exchange: HttpExchange, path: string): Route {
    const matching = this.#options.routes.filter((route) =>
      route.path.endsWith("/")
        ? path.startsWith(`/v1/${route.path}`)
        : path === `/v1/${route.path}`,
    );
    const route = matching.find(({ method }) => method === exchange.method);
    if (route !== undefined) return route;
    if (matching.length === 0)
      throw httpError(501, `${path} is not implemented by Kvorum's Consul API`);
    exchange.setHeader("Allow", matching.map(({ method }) => method).join(", "));
    throw httpError(405, `method ${exchange.method} not allowed`);
  }

  #checkDatacenter(route: Route, name: string): void {
    const { view } = this.#options;
    if (name === "" || name === view.layout.datacenter || route.readsImports === true) return;
    if (view.datacenter(name) === null) throw httpError(500, "No path to datacenter");
    throw httpError(
      400,
      `Only the services of ${name} are imported; send this request to that data center`,
    );
  }

  /** Reads the request body. The promise stays pending if the client disconnects or stalls. */
  async #readBody(exchange: HttpExchange, maxBytes: number): Promise<Buffer> {
    const body = await new Promise<Buffer | null>((resolve) =>
      this.#bodies.read(exchange, resolve, maxBytes),
    );
    if (body === null) throw httpError(413, `Request body too large, max size: ${maxBytes} bytes`);
    return body;
  }

  #send(
    exchange: HttpExchange,
    output: ResponseOutput,
    { body, index, status }: Reply,
    isPretty: boolean,
  ): void {
    if (index !== undefined) {
      const { replica } = this.#host;
      const { leaderId } = replica.status();
      const silenceMs = leaderId === replica.id ? 0 : replica.leaderSilenceMs;
      exchange.setHeader("X-Consul-Index", String(index));
      exchange.setHeader("X-Consul-KnownLeader", String(leaderId !== 0n));
      exchange.setHeader("X-Consul-LastContact", String(Math.round(Math.min(silenceMs, 2 ** 31))));
    }
    const isJson = typeof body === "string" && body !== "";
    if (body !== "") exchange.setHeader("Content-Type", isJson ? "application/json" : TEXT);
    output.respond(
      status,
      isJson && isPretty ? `${JSON.stringify(JSON.parse(body), null, 4)}\n` : body,
    );
    this.#options.onResponse(status);
  }
}

/**
 * Unix socket clients and both loopback addresses map to the same node, because `localhost` may
 * resolve to either address.
 */
function clientHostOf({ remoteAddress }: HttpExchange): string {
  const host = parseAddress(remoteAddress.replace(/%[^\]]*/, ""))?.host.replace(
    /^::ffff:(?=\d+\.)/,
    "",
  );
  return host === undefined || host === "::1" ? "127.0.0.1" : host;
}
