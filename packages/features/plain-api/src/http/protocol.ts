/** Takes a request through the browser checks, routing, authentication and its route's handler. */

import type { Reply, Route } from "@kvorum/feature-kit";
import {
  API_PREFIX,
  auditProblem,
  auditRequest,
  BrowserGuard,
  type Caller,
  Calls,
  identify,
  type Match,
  malformedEscape,
  OutputBudget,
  Problem,
  ResponseOutput,
  Router,
  requireRoot,
  setSafetyHeaders,
  withHorizon,
} from "@kvorum/feature-kit";
import { BodyReading, type ExtensionHost, type HttpExchange } from "@kvorum/server-core/extension";
import { JSON_BODY_FACTOR } from "../limits.ts";
import { beginEventStream, endWithProblem } from "./event-stream.ts";

const NO_BODY = Buffer.alloc(0);
const PROBLEM_TYPE = "application/problem+json";
const PATH = RegExp(`^(?:\\w+://[^/]*)?${API_PREFIX}([^?#]*)`);

export interface DispatcherOptions {
  readonly isReadOnly: boolean;
  readonly maxUnsentBytes: number;
}

/** The caller is null until the request is authenticated. */
interface Sender {
  caller: Caller | null;
}

export class Dispatcher {
  readonly #host: ExtensionHost;
  readonly #router: Router;
  readonly #guard: BrowserGuard;
  readonly #bodies: BodyReading;
  readonly #budget: OutputBudget;
  readonly #isReadOnly: boolean;
  readonly #longLived = new Set<Calls>();

  constructor(host: ExtensionHost, routes: readonly Route[], options: DispatcherOptions) {
    this.#host = host;
    this.#router = new Router(routes);
    this.#guard = new BrowserGuard(host);
    this.#bodies = new BodyReading(host.timers);
    this.#budget = new OutputBudget(host.timers, options.maxUnsentBytes);
    this.#isReadOnly = options.isReadOnly;
    host.stopping.addEventListener("abort", () => {
      for (const calls of this.#longLived) calls.cancel(new Problem("Stopped"));
    });
  }

  async handle(exchange: HttpExchange, query: string): Promise<void> {
    setSafetyHeaders(exchange);
    const output = new ResponseOutput(exchange, this.#budget);
    const path = PATH.exec(exchange.target)?.[1] ?? "";
    let match: Match | null = null;
    const sender: Sender = { caller: null };
    try {
      this.#guard.check(exchange);
      if (exchange.method === "OPTIONS") {
        exchange.setHeader("Allow", this.#router.methodsOf(path).join(", "));
        exchange.respond(204, "");
        return;
      }
      match = this.#router.match(exchange.method, path, query);
      await this.#serve(exchange, output, match, sender);
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      await auditProblem(this.#host, exchange, error, sender.caller);
      this.#fail(exchange, output, error, match?.route.isEventStream === true);
    }
  }

  async #serve(
    exchange: HttpExchange,
    output: ResponseOutput,
    { route, variables, query }: Match,
    sender: Sender,
  ) {
    const host = this.#host;
    const isReadOnly = this.#isReadOnly;
    if (isReadOnly && !(route.isAllowedReadOnly ?? route.method === "GET"))
      throw new Problem("ReadOnly");
    const isLongLived = route.isLongLived?.(query) === true;
    exchange.respondsAfterHalfClose = !isLongLived;
    const body = route.body === undefined ? NO_BODY : await this.#readBody(exchange, route);
    const caller = route.isPublic
      ? { address: exchange.remoteAddress }
      : await identify(host, exchange);
    sender.caller = caller;
    const calls = new Calls(host, caller);
    exchange.onGone(() => calls.cancel(new Problem("Canceled")));
    if (isLongLived) {
      if (host.stopping.aborted) throw new Problem("Stopped");
      this.#longLived.add(calls);
    }
    try {
      if (route.needsRoot === true) await requireRoot(calls);
      const request = {
        variables,
        target: variables.at(-1) ?? NO_BODY,
        query,
        body,
        exchange,
        calls,
        output,
        isReadOnly,
      };
      const action = route.audit?.(request) ?? null;
      const handle = () => route.handle(request);
      const reply = await (action === null
        ? handle()
        : auditRequest({ api: "plain-api", exchange, calls }, action, handle));
      if (reply === null) return;
      output.release();
      if (!route.isPublic) this.#setRevision(exchange, calls);
      send(exchange, output, reply);
    } catch (error) {
      output.release();
      if (calls.revision > 0 && !exchange.hasBegun && !route.isEventStream)
        this.#setRevision(exchange, calls);
      throw withHorizon(calls, error);
    } finally {
      this.#longLived.delete(calls);
    }
  }

  #setRevision(exchange: HttpExchange, calls: Calls): void {
    exchange.setHeader("Kvorum-Revision", String(calls.revision || this.#host.replica.revision));
  }

  /**
   * Reads the request body. The promise stays pending if the client disconnects or stalls.
   * @throws Problem
   */
  async #readBody(exchange: HttpExchange, route: Route): Promise<Buffer> {
    const { maxRequestBytes } = this.#host.config;
    const maxBytes = route.body === "raw" ? maxRequestBytes : JSON_BODY_FACTOR * maxRequestBytes;
    const body = await new Promise<Buffer | null>((resolve, reject) => {
      const evicted = () =>
        reject(new Problem("TooManyRequests", "too many uploads are incomplete"));
      this.#bodies.read(exchange, resolve, maxBytes, evicted);
    });
    if (body !== null) return body;
    throw new Problem(
      "RequestTooLarge",
      `the body exceeds ${maxBytes} bytes; see --max-request-bytes`,
    );
  }

  #fail(
    exchange: HttpExchange,
    output: ResponseOutput,
    problem: Problem,
    isEventStream: boolean,
  ): void {
    // EventSource never reconnects after a status other than 200.
    if (isEventStream && (exchange.hasBegun || problem.isTransient)) {
      if (!exchange.hasBegun) beginEventStream(exchange, output, this.#host.replica.revision);
      endWithProblem(exchange, problem);
    } else if (exchange.hasBegun) {
      exchange.destroy();
    } else {
      const { status } = problem;
      // Do not offer Basic authentication, because browsers would prompt for a password and then
      // resend it automatically.
      if (status === 401) exchange.setHeader("WWW-Authenticate", "Bearer");
      if (status === 429 || status === 503) exchange.setHeader("Retry-After", "1");
      send(exchange, output, {
        status,
        contentType: PROBLEM_TYPE,
        body: `${JSON.stringify(problem)}\n`,
        headers: problem.options.headers ?? {},
      });
    }
  }
}

/** Responds to a request that the server rejects before it reaches the dispatcher. */
export function rejectEarly(exchange: HttpExchange, reason: "target" | "host"): void {
  const problem =
    reason === "target"
      ? malformedEscape()
      : new Problem("UnknownHost", "the Host header is not listed in --host-whitelist");
  setSafetyHeaders(exchange);
  exchange.setHeader("Content-Type", PROBLEM_TYPE);
  exchange.respond(problem.status, `${JSON.stringify(problem)}\n`);
}

function send(exchange: HttpExchange, output: ResponseOutput, reply: Reply): void {
  if (reply.contentType !== undefined) exchange.setHeader("Content-Type", reply.contentType);
  for (const name in reply.headers) exchange.setHeader(name, reply.headers[name]!);
  output.respond(reply.status, reply.body);
}
