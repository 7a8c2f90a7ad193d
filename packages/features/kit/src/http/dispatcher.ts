/**
 * Takes a request to a feature's HTTP API through the steps that all such APIs share: the browser
 * checks, the body limit, authentication, cancellation and the audit log. An `HttpProtocol` supplies
 * the routing and the format of the responses.
 */

import { BodyReading, type ExtensionHost, type HttpExchange } from "@kvorum/server/extension";
import { type Caller, Calls } from "../calls/calls.ts";
import { requireRoot } from "../calls/read-view.ts";
import { Problem } from "../problems.ts";
import { auditProblem, auditRequest, principalOf } from "./auditing.ts";
import { type CorsHeaders, StrictBrowserGuard, setSafetyHeaders } from "./browser-guard.ts";
import { ExchangeSender } from "./exchange-sender.ts";
import type { AuditedAction } from "./http-auditor.ts";
import { ResponseOutput, SharedOutputBudget } from "./output.ts";
import { ESSENTIAL_METADATA, READ_ADMISSION } from "./read-admission.ts";

const NO_BODY = Buffer.alloc(0);

type AnyReply = { readonly status: number } | null;

export interface HttpProtocol<Reply extends AnyReply> {
  /** The `api` of audit records. */
  readonly name: string;
  readonly corsHeaders: CorsHeaders;
  /** The limit on the unsent response bytes of all clients together. */
  readonly maxUnsentBytes: number;
  /** Responds to an OPTIONS request. */
  respondToOptions(request: HttpRequest): void;
  /** Finds the route and parses the query. @throws Problem */
  match(request: HttpRequest): Operation<Reply>;
  bodyTooLarge(maxBytes: number): Problem;
  /** Converts an exception of a handler. Returns null if it is unexpected. */
  toProblem(error: unknown, calls: Calls | null): Problem | null;
  respond(request: HttpRequest, reply: NonNullable<Reply>, served: Served<Reply>): void;
  fail(request: HttpRequest, problem: Problem, served: Served<Reply>): void;
}

export interface HttpRequest {
  readonly exchange: HttpExchange;
  /** Not yet percent-decoded. */
  readonly queryString: string;
  readonly output: ResponseOutput;
}

/** A route, bound to the path and the query of one request. */
export interface Operation<Reply extends AnyReply> {
  /** The route ignores credentials. */
  readonly isPublic: boolean;
  /** While auth is on, the caller must have the root role. */
  readonly needsRoot: boolean;
  /**
   * The response may wait indefinitely. It is canceled at shutdown, or when the client closes its
   * side of the connection.
   */
  readonly isLongLived: boolean;
  /** Limits do not apply, because the route keeps or releases something, or administers. */
  isEssential(body: Buffer): boolean;
  /** The route may read without making any call, so the rate limits apply to the route itself. */
  readonly readsDirectly?: boolean | undefined;
  /** The response is an event stream, so transient problems are sent as events. */
  readonly isEventStream?: boolean;
  /** Undefined if the route ignores the body. */
  readonly maxBodyBytes: number | undefined;
  /**
   * Applies the parameters in the body, which may change `isLongLived`. Called before `audit` and `handle`.
   * @throws Problem
   */
  bind?(body: Buffer): void;
  /** Called before a problem is sent. */
  onProblem?(problem: Problem): void;
  /** @throws Problem if the credentials are invalid. */
  identify(): Promise<Caller>;
  /** Describes the request for the audit log. Returns null if the request's calls represent it. */
  audit(calls: Calls, body: Buffer): AuditedAction | null;
  /** Returns null if the handler has already sent the response. */
  handle(calls: Calls, body: Buffer): Promise<Reply> | Reply;
}

/** How far a request got. Each field is null if the request failed before that step. */
export interface Served<Reply extends AnyReply> {
  operation: Operation<Reply> | null;
  calls: Calls | null;
  /** Records the size of the response to a read. */
  onSent: ((responseBytes: number) => void) | null;
}

export class Dispatcher<Reply extends AnyReply> {
  readonly #host: ExtensionHost;
  readonly #protocol: HttpProtocol<Reply>;
  readonly #guard: StrictBrowserGuard;
  readonly #bodies: BodyReading;
  readonly #budget: SharedOutputBudget;
  readonly #longLived = new Set<Calls>();

  constructor(host: ExtensionHost, protocol: HttpProtocol<Reply>) {
    this.#host = host;
    this.#protocol = protocol;
    this.#guard = new StrictBrowserGuard(host, protocol.corsHeaders);
    this.#bodies = new BodyReading(host.timers, host.httpBuffers);
    this.#budget = new SharedOutputBudget(host, protocol.maxUnsentBytes, host.httpBuffers);
    host.stopping.addEventListener("abort", () => {
      for (const calls of this.#longLived)
        calls.cancel(new Problem("Stopped", host.failure ?? undefined));
    });
  }

  async handle(exchange: HttpExchange, queryString: string): Promise<void> {
    const protocol = this.#protocol;
    const request = { exchange, queryString, output: new ResponseOutput(exchange, this.#budget) };
    const served: Served<Reply> = { operation: null, calls: null, onSent: null };
    setSafetyHeaders(exchange);
    try {
      this.#guard.check(exchange);
      if (exchange.method === "OPTIONS") return protocol.respondToOptions(request);
      const operation = (served.operation = protocol.match(request));
      exchange.respondsAfterHalfClose = !operation.isLongLived;
      const { maxBodyBytes } = operation;
      const skipsBody = maxBodyBytes === undefined || exchange.hasNoBody === true;
      const body = skipsBody ? NO_BODY : await this.#readBody(exchange, maxBodyBytes);
      const sender = new ExchangeSender(exchange);
      const identified = operation.isPublic
        ? { address: exchange.remoteAddress }
        : await operation.identify();
      operation.bind?.(body);
      if (operation.isLongLived && exchange.respondsAfterHalfClose)
        exchange.respondsAfterHalfClose = false;
      // In V8, a property after a spread creates a new hidden class for every request.
      const caller = { sender, ...identified };
      const calls = new Calls(
        this.#host,
        operation.isEssential(body) ? asEssential(caller) : caller,
      );
      served.calls = calls;
      const reply = await this.#run(exchange, { operation, calls, body }, served);
      request.output.release();
      if (reply === null) return;
      protocol.respond(request, reply, served);
    } catch (error) {
      request.output.release();
      const problem = protocol.toProblem(error, served.calls);
      if (problem === null) throw error;
      served.operation?.onProblem?.(problem);
      const caller = served.calls?.caller ?? null;
      await auditProblem(this.#host, { api: protocol.name, exchange, caller }, problem);
      protocol.fail(request, problem, served);
    } finally {
      served.onSent?.(request.output.sentBytes);
    }
  }

  async #run(
    exchange: HttpExchange,
    { operation, calls, body }: { operation: Operation<Reply>; calls: Calls; body: Buffer },
    served: Served<Reply>,
  ) {
    exchange.onGone(() => calls.cancel(new Problem("Canceled")));
    if (operation.isLongLived) {
      if (this.#host.stopping.aborted) throw new Problem("Stopped");
      this.#longLived.add(calls);
    }
    try {
      if (operation.needsRoot) await requireRoot(calls);
      const action = operation.audit(calls, body);
      const handle = () => operation.handle(calls, body);
      const api = this.#protocol.name;
      const [admission] = this.#host.provided(READ_ADMISSION);
      const isRead = exchange.method === "GET" || operation.readsDirectly === true;
      if (
        admission !== undefined &&
        (isRead || action?.verb === "read") &&
        !operation.isEssential(body)
      ) {
        const sender = { api, exchange, principal: await principalOf(this.#host, calls.caller) };
        if (action !== null || operation.readsDirectly === true) {
          served.onSent = await admission.admit(sender, calls.signal);
          calls.throwIfCanceled();
        } else if (!operation.isLongLived) {
          const charge = (bytes: number) => admission.charge(sender, bytes - calls.receivedBytes);
          served.onSent = charge;
        }
      }
      if (action === null) return await handle();
      return await auditRequest({ api, exchange, calls }, action, handle);
    } finally {
      if (operation.isLongLived) this.#longLived.delete(calls);
    }
  }

  /**
   * Reads the request body. The promise stays pending if the client disconnects or stalls.
   * @throws Problem
   */
  async #readBody(exchange: HttpExchange, maxBytes: number): Promise<Buffer> {
    const body = await new Promise<Buffer | null>((resolve, reject) => {
      const evicted = () =>
        reject(new Problem("TooManyRequests", "too many uploads are incomplete"));
      this.#bodies.read(exchange, resolve, maxBytes, evicted);
    });
    if (body === null) throw this.#protocol.bodyTooLarge(maxBytes);
    return body;
  }
}

function asEssential(caller: Caller): Caller {
  return { ...caller, metadata: [...(caller.metadata ?? []), [ESSENTIAL_METADATA, "true"]] };
}
