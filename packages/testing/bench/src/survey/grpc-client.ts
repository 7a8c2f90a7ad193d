/** A gRPC client that does not retry, and decodes a response only on request. */

import { GrpcChannel } from "@kvorum/http2";
import type { Init } from "@kvorum/proto";
import { kv, type Method, watchMethod } from "@kvorum/transport";
import { bytes, keyOf, list, prefixRange, repeat, VALUE } from "./loops.ts";

type Call<Request, Response> = Omit<Method<Request, Response>, "kind">;

export interface Stream<Request, Response> {
  send(request: Init<Request>): void;
  /** Reads responses until `isLast` returns true. */
  until(isLast: (response: Response) => boolean): Promise<void>;
  cancel(): void;
}

export class Grpc {
  readonly #channel: GrpcChannel;
  readonly #options: { readonly metadata?: readonly (readonly [string, string])[] };

  static async connect(port: number): Promise<Grpc> {
    return new Grpc(
      await GrpcChannel.connect({ host: "127.0.0.1", port, connectTimeoutMs: 60_000 }),
    );
  }

  private constructor(channel: GrpcChannel, token?: string) {
    this.#channel = channel;
    this.#options = token === undefined ? {} : { metadata: [["token", token]] };
  }

  /** Returns a client on the same connection. */
  withToken(token: string): Grpc {
    return new Grpc(this.#channel, token);
  }

  send<Request, Response>(
    method: Call<Request, Response>,
    request: Init<Request>,
  ): Promise<Uint8Array> {
    return this.#channel.unary(method.path, method.encode(request), this.#options);
  }

  async call<Request, Response>(
    method: Call<Request, Response>,
    request: Init<Request>,
  ): Promise<Response> {
    return method.decode(await this.send(method, request));
  }

  stream<Request, Response>(method: Call<Request, Response>): Stream<Request, Response> {
    const stream = this.#channel.stream(method.path, this.#options);
    const responses = stream[Symbol.asyncIterator]();
    return {
      send: (request) => void stream.send(method.encode(request)),
      cancel: () => stream.cancel(),
      async until(isLast) {
        for (;;) {
          const next = await responses.next();
          if (next.done === true) throw new Error(`${method.path} ended early`);
          if (isLast(method.decode(next.value))) return;
        }
      },
    };
  }

  /** Writes `count` keys in transactions of 128. */
  fill(prefix: string, count: number, value: Uint8Array = VALUE, first = 0): Promise<void> {
    return repeat(Math.ceil(count / 128), 4, (batch) => {
      const success = list(Math.min(128, count - batch * 128), (i) => ({
        requestPut: { key: bytes(keyOf(prefix, first + batch * 128 + i)), value },
      }));
      return this.send(kv.txn, { success });
    });
  }

  async revision(): Promise<number> {
    return (await this.call(kv.range, { key: bytes("none") })).header!.revision;
  }

  async count(prefix: string): Promise<number> {
    return (await this.call(kv.range, { ...prefixRange(prefix), countOnly: true })).count;
  }

  /** Watches a prefix from a revision until `count` events have arrived. */
  async catchUp(
    prefix: string,
    startRevision: number,
    count: number,
    prevKv = false,
  ): Promise<void> {
    const watch = this.stream(watchMethod);
    watch.send({ createRequest: { ...prefixRange(prefix), startRevision, prevKv } });
    await watch.until(countdown(count, ({ events }) => events.length));
    watch.cancel();
  }

  close(): Promise<void> {
    return this.#channel.close();
  }
}

/** Returns a predicate that is true once the responses have `count` items in total. */
export function countdown<Response>(
  count: number,
  itemsOf: (response: Response) => number,
): (response: Response) => boolean {
  let missing = count;
  return (response) => {
    missing -= itemsOf(response);
    return missing <= 0;
  };
}
