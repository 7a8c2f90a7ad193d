/** Direct access to the RPCs of etcd's v3 API. */

import { checkOptions, must, type Schema } from "@kvorum/base/options";
import type { Init } from "@kvorum/proto";
import * as pb from "@kvorum/proto/etcdserverpb";
import {
  auth,
  type Client,
  canceledError,
  cluster,
  kv,
  lease,
  type Method,
  maintenance,
  watchMethod,
} from "@kvorum/transport";
import { jsonSafe } from "./json-safe.ts";
import type { CallOptions } from "./options.ts";
import { checkMessage } from "./raw-request.ts";
import { callRules } from "./schemas.ts";

type EnumField = "sortOrder" | "sortTarget" | "result" | "target" | "action" | "alarm" | "permType";

/**
 * A request message. Fields are optional and have the JSON names of etcd's `rpc.proto`. Bytes fields also
 * accept strings, 64-bit fields accept numbers, and enum fields accept names such as `"DESCEND"`.
 */
export type RawRequest<Message> = Message extends Uint8Array
  ? Uint8Array | string
  : Message extends bigint
    ? bigint | number
    : Message extends number | string | boolean | null
      ? Message
      : Message extends readonly (infer Item)[]
        ? readonly RawRequest<Item>[]
        : {
            readonly [Field in keyof Message]?:
              | RawRequest<Message[Field]>
              | (Field extends EnumField ? string : never)
              | undefined;
          };

/** Options for raw RPCs. Streams have no timeout unless `timeoutMs` is set. */
export interface RawOptions extends CallOptions {
  /** Fails the call with `NoLeader` if the member has no leader. */
  readonly requireLeader?: boolean;
}

/** A bidirectional RPC. Iterate over it for the responses. It is not reopened if its connection is lost. */
export interface RawStream<Request, Response> extends AsyncIterable<Response> {
  /** Sends a request message. */
  send(request: RawRequest<Request>): void;
  /** Half-closes the stream: no more requests follow, but responses still arrive. */
  halfClose(): void;
  /** Cancels the stream, so that its iteration throws `ContextCanceled`. Breaking out of the loop also cancels it. */
  cancel(): void;
}

type UnaryCalls<Service, Streams extends keyof Service = never> = {
  readonly [Name in Exclude<keyof Service, Streams>]: Service[Name] extends Method<
    infer Request,
    infer Response
  >
    ? (request?: RawRequest<Request>, options?: RawOptions) => Promise<Response>
    : never;
};

type ServerStreamCall<Request, Response> = (
  request?: RawRequest<Request>,
  options?: RawOptions,
) => AsyncGenerator<Response, void, void>;

type BidirectionalCall<Request, Response> = (
  options?: RawOptions,
) => Promise<RawStream<Request, Response>>;

/** The RPCs of etcd's v3 API, grouped by service. See `Etcd.raw`. */
export interface RawApi {
  /** The KV service: `range`, `rangeStream`, `put`, `deleteRange`, `txn` and `compact`. */
  readonly kv: UnaryCalls<typeof kv, "rangeStream"> & {
    readonly rangeStream: ServerStreamCall<pb.RangeRequest, pb.RangeStreamResponse>;
  };
  /** Opens a stream of the Watch service. */
  readonly watch: BidirectionalCall<pb.WatchRequest, pb.WatchResponse>;
  /** The Lease service: `grant`, `revoke`, `keepAlive`, `timeToLive` and `leases`. */
  readonly lease: UnaryCalls<typeof lease, "keepAlive"> & {
    readonly keepAlive: BidirectionalCall<pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse>;
  };
  /** The Cluster service: `memberAdd`, `memberList` and so on. */
  readonly cluster: UnaryCalls<typeof cluster>;
  /** The Maintenance service: `status`, `alarm`, `snapshot`, `downgrade` and so on. */
  readonly maintenance: UnaryCalls<typeof maintenance, "snapshot"> & {
    readonly snapshot: ServerStreamCall<pb.SnapshotRequest, pb.SnapshotResponse>;
  };
  /** The Auth service: `authenticate`, `userAdd`, `roleGet` and so on. */
  readonly auth: UnaryCalls<typeof auth>;
}

const rawSchema: Schema = { options: { ...callRules, requireLeader: must.boolean } };

/** @internal */
export function createRawApi(client: Client): RawApi {
  const service = (name: string, methods: object): object =>
    Object.fromEntries(
      Object.entries(methods).map(([key, method]) => [
        key,
        bind(client, `raw.${name}.${key}()`, method),
      ]),
    );
  return {
    kv: service("kv", kv),
    watch: bind(client, "raw.watch()", watchMethod as Method<object, object>),
    lease: service("lease", lease),
    cluster: service("cluster", cluster),
    maintenance: service("maintenance", maintenance),
    auth: service("auth", auth),
  } as RawApi;
}

function bind(client: Client, call: string, method: Method<object, object>): unknown {
  const descriptor = pb.methods.find(({ path }) => path === method.path)!;
  const checked = (request: unknown): Init<object> =>
    checkMessage(call, descriptor.request, request);
  const open = async (options: RawOptions = {}): Promise<RawStream<object, object>> => {
    checkOptions(call, options, rawSchema);
    await client.connect(options);
    const stream = await client.stream(method, {
      ...options,
      timeoutMs: options.timeoutMs ?? null,
    });
    return {
      send: (request) => stream.send(checked(request)),
      halfClose: () => stream.halfClose(),
      cancel: () => stream.cancel(),
      async *[Symbol.asyncIterator]() {
        for await (const response of stream) {
          // A canceled stream still delivers the responses that it has buffered.
          if (options.signal?.aborted) throw canceledError(true);
          yield jsonSafe(response);
        }
      },
    };
  };
  if (descriptor.clientStreaming) return open;
  if (descriptor.serverStreaming) {
    return async function* (request: unknown = {}, options: RawOptions = {}) {
      const message = checked(request);
      const stream = await open(options);
      stream.send(message);
      stream.halfClose();
      yield* stream;
    };
  }
  return async (request: unknown = {}, options: RawOptions = {}) => {
    checkOptions(call, options, rawSchema);
    return jsonSafe(await client.unary(method, checked(request), options));
  };
}
