/**
 * `/v2/keys`: reads, writes and watches. Reads are served from this member's state. With
 * `quorum=true`, a read also involves the leader. Writes go through the Raft log. See
 * docs/spec/v2-api.md 2 to 8.
 */

import { bytesToLatin1, type Scheduler, type Timers, WorkQueue } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import {
  type ByteText,
  decodeByteText,
  eventJson,
  KeyspaceError,
  type KeyspaceEvent,
  longEventJson,
  memberIdText,
  USER_ROOT,
} from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { BodyReading } from "../http/buffers/body-reading.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { HEAP_COSTS } from "../memory/heap-budget.ts";
import type { Access, KeyWish } from "./access.ts";
import { ExchangeOrigin } from "./exchange-origin.ts";
import { Form, FormError } from "./form.ts";
import type { KeyAdmission, KeyOperation } from "./key-admission.ts";
import { KeyRequestError, respondKeyError } from "./key-errors.ts";
import { type KeyRequest, readKeyRequest } from "./key-request.ts";
import { SHORT_FORM_CHARS } from "./limits.ts";
import { respondWithListing } from "./listing-response.ts";
import { allowsMethod } from "./plain.ts";
import { type Delivery, WatchResponse } from "./watch-response.ts";
import type { WriteAdmission } from "./write-admission.ts";

const METHODS = ["HEAD", "GET", "PUT", "POST", "DELETE"];
const FORM_TYPE = /^\s*application\/x-www-form-urlencoded\s*(;|$)/i;

export interface KeysApiOptions {
  readonly member: GrpcMember;
  readonly writes: WriteAdmission;
  readonly access: Access;
  readonly admit: KeyAdmission;
  readonly bodies: BodyReading;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
}

export class KeysApi {
  readonly #options: KeysApiOptions;
  /** Open watches, tracked so that they can be closed at shutdown. */
  readonly #watches = new Set<WatchResponse>();
  /** The last delivered event and its rendered text, cached for all watchers of that event. */
  #delivered: { readonly event: KeyspaceEvent; readonly texts: readonly string[] } | null = null;

  readonly #deliveries: WorkQueue<Delivery>;
  readonly #clusterId: string;

  constructor(options: KeysApiOptions) {
    this.#options = options;
    this.#clusterId = memberIdText(options.member.clusterId);
    this.#deliveries = new WorkQueue(options.scheduler, "events", (deliver) => deliver());
  }

  /** @param key - the path below `/v2/keys`, unescaped. */
  handle(exchange: HttpExchange, key: ByteText, query: ByteText): void {
    if (!allowsMethod(exchange, METHODS)) return;
    const { access, bodies } = this.#options;
    exchange.setHeader("X-Etcd-Cluster-Id", this.#clusterId);
    const hasForm =
      (exchange.method === "PUT" || exchange.method === "POST") &&
      FORM_TYPE.test(exchange.header("content-type") ?? "");
    if (!hasForm) {
      this.#handle(exchange, key, query, null);
      return;
    }
    const onBody = (body: Buffer | null): void => {
      if (body === null) {
        respondKeyError(exchange, new KeyRequestError("invalidForm", "http: POST too large"));
      } else this.#handle(exchange, key, query, bytesToLatin1(body));
    };
    access.checkPassword(exchange, () => bodies.read(exchange, onBody));
  }

  /** Closes all open watches, so that clients retry on another member. */
  close(): void {
    for (const watch of this.#watches) watch.end();
  }

  #handle(exchange: HttpExchange, key: ByteText, query: ByteText, body: ByteText | null): void {
    const texts = body === null ? [query] : [body, query];
    const carryOn = (form: Form): void => this.#decide(exchange, key, form);
    if (body === null || body.length <= SHORT_FORM_CHARS) {
      this.#guarded(exchange, () => carryOn(new Form(texts)));
      return;
    }
    const fail = (error: unknown): void =>
      this.#guarded(exchange, () => {
        throw error;
      });
    exchange.onGone(this.#options.member.replica.jobs.run(Form.reading(texts), carryOn, fail));
  }

  #decide(exchange: HttpExchange, key: ByteText, form: Form): void {
    const { method } = exchange;
    const { access } = this.#options;
    this.#guarded(exchange, () => {
      const request = readKeyRequest({ method, key, form, now: this.#now() });
      const wish = {
        key,
        isWrite: request.change !== null,
        isRecursive: request.isRecursive,
      };
      access.checkKey(exchange, wish, (isAllowed) =>
        this.#guarded(exchange, () => {
          if (!isAllowed) throw new KeyRequestError("unauthorized", "Insufficient credentials");
          this.#options.admit(exchange, operationOf(request), () =>
            this.#guarded(exchange, () => this.#carryOut(exchange, request, wish)),
          );
        }),
      );
    });
  }

  #carryOut(exchange: HttpExchange, request: KeyRequest, wish: KeyWish): void {
    const { member, writes } = this.#options;
    if (request.change !== null) {
      writes.propose(request.change, new ExchangeOrigin(exchange), (error, outcome) => {
        if (error !== null) respondKeyError(exchange, error);
        else if (outcome instanceof KeyspaceError) respondKeyError(exchange, outcome);
        else if (outcome !== null) this.#respond(exchange, outcome, request);
      });
    } else if (request.isQuorum && !member.replica.reads.canReadNow) {
      member.afterReadIndex((error) =>
        this.#guarded(exchange, () => {
          if (error !== null) throw error;
          this.#read(exchange, request);
        }),
      );
    } else if (request.isWatch && !request.isQuorum) this.#watch(exchange, request, wish);
    else this.#read(exchange, request);
  }

  #read(exchange: HttpExchange, request: KeyRequest): void {
    const { member, timers } = this.#options;
    const { jobs, store } = member.replica;
    const isLong = respondWithListing(exchange, {
      jobs,
      timers,
      render: (write) =>
        store.keyspace.longListing(request.path, {
          root: USER_ROOT,
          now: this.#now(),
          write,
          isRecursive: request.isRecursive,
          isSorted: request.isSorted,
        }),
      headers: () => this.#headers(),
      admits: (sizeBytes) => member.heap.admits("data", sizeBytes),
    });
    if (!isLong) this.#respond(exchange, store.keyspace.get(request.path, request), request);
  }

  #watch(exchange: HttpExchange, request: KeyRequest, wish: KeyWish): void {
    const { heap, redirects, store } = this.#options.member;
    // Clients try another member after a server error.
    if (redirects.isLost) throw new RequestError("NoLeader");
    const { keyspace } = store;
    const costBytes = HEAP_COSTS.v2Watcher + request.path.length;
    if (!heap.admits("watcher", costBytes)) throw new RequestError("MemoryExhausted");
    const watch = new WatchResponse(exchange, {
      path: request.path,
      isRecursive: request.isRecursive,
      isStream: request.isStream,
      render: (event) => this.#deliveredTexts(event),
      queue: this.#deliveries,
      isAllowed: () => this.#options.access.stillAllows(exchange, wish),
      ended: () => forget(),
    });
    // A client without an index would miss the changes before its next watch, so its watch waits.
    const unregister = request.waitIndex === 0 ? null : redirects.whenLost(() => watch.end());
    const forget = (): void => {
      unregister?.();
      this.#watches.delete(watch);
    };
    this.#watches.add(watch);
    try {
      watch.start(keyspace, request.waitIndex, () => this.#setHeaders(exchange));
    } catch (error) {
      forget();
      throw error;
    }
  }

  #respond(exchange: HttpExchange, event: KeyspaceEvent, request: KeyRequest): void {
    const { action, previous } = event;
    const isCreated = action === "create" || (action === "set" && previous === null);
    const isChange = !["get", "delete", "compareAndDelete"].includes(action);
    const status = isCreated ? 201 : 200;
    const isBrief = request.isBrief && isChange;
    const { member, timers } = this.#options;
    const isLong = respondWithListing(exchange, {
      jobs: member.replica.jobs,
      timers,
      status,
      render: (write) =>
        isBrief ? null : longEventJson(event, { root: USER_ROOT, now: this.#now(), write }),
      headers: () => this.#headers(),
    });
    if (isLong) return;
    this.#setHeaders(exchange);
    exchange.respond(status, isBrief ? `{"action":"${action}"}\n` : this.#json(event));
  }

  #setHeaders(exchange: HttpExchange): void {
    for (const [name, value] of this.#headers()) exchange.setHeader(name, value);
  }

  /** Returns the current headers for a successful response. */
  #headers(): readonly (readonly [name: string, value: string])[] {
    const { member } = this.#options;
    const { committedIndex, term } = member.replica.status;
    return [
      ["Content-Type", "application/json"],
      ["X-Etcd-Index", String(member.store.keyspace.index)],
      ["X-Raft-Index", String(committedIndex)],
      ["X-Raft-Term", String(term)],
    ];
  }

  #deliveredTexts(event: KeyspaceEvent): readonly string[] | Generator<void, readonly string[]> {
    if (this.#delivered?.event === event) return this.#delivered.texts;
    const texts: string[] = [];
    const write = (text: string): void => void texts.push(decodeByteText(text));
    const long = longEventJson(event, { root: USER_ROOT, now: this.#now(), write });
    if (long !== null) return this.#renderLong(event, long, texts);
    texts.push(this.#json(event));
    this.#delivered = { event, texts };
    return texts;
  }

  *#renderLong(
    event: KeyspaceEvent,
    rendering: Generator<void, void>,
    texts: string[],
  ): Generator<void, readonly string[]> {
    yield* rendering;
    texts.push("\n");
    this.#delivered = { event, texts };
    return texts;
  }

  #json(event: KeyspaceEvent): string {
    return `${eventJson(event, { root: USER_ROOT, now: this.#now() })}\n`;
  }

  #now(): bigint {
    return BigInt(Math.round(this.#options.member.wallMs * 1000)) * 1000n;
  }

  #guarded(exchange: HttpExchange, action: () => void): void {
    try {
      action();
    } catch (error) {
      if (error instanceof FormError) {
        respondKeyError(exchange, new KeyRequestError("invalidForm", error.message));
        return;
      }
      const isExpected =
        error instanceof KeyRequestError ||
        error instanceof KeyspaceError ||
        error instanceof RequestError;
      if (!isExpected) throw error;
      respondKeyError(exchange, error);
    }
  }
}

function operationOf(request: KeyRequest): KeyOperation {
  const { path, change, isWatch, isQuorum, isStream, waitIndex } = request;
  const fields = {
    key: path.slice(USER_ROOT.length),
    valueBytes: change?.value?.length ?? 0,
    waitIndex: isStream ? 0 : waitIndex,
    change,
  };
  if (change === null) return { kind: isWatch && !isQuorum ? "watch" : "read", ...fields };
  if (change.method === "DELETE") return { kind: "delete", ...fields };
  const kind =
    change.isRefresh === true ? "refresh" : change.method === "POST" ? "append" : "write";
  return { kind, ...fields };
}
