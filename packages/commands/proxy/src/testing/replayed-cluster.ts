/**
 * A cluster for the seeded watch test. Its members run the real services on a store in memory, and
 * are built by replaying a list of writes, so a lagging or restored member takes a shorter list.
 */

import { type SeededRandom, type Timers, utf8ToBytes } from "@kvorum/base";
import { GrpcStatus, etcdserverpb as pb, RequestError } from "@kvorum/proto";
import { RecordedCall, ServedMemberAlone } from "@kvorum/testkit/memory-member";
import {
  CallFailure,
  type CallMetadata,
  type Channel,
  type ChannelStream,
} from "@kvorum/transport";

export const WATCH = "/etcdserverpb.Watch/Watch";
const COMPACT = "/etcdserverpb.KV/Compact";
const AUTH = "/etcdserverpb.Auth";

type Write = readonly [path: string, request: Uint8Array];

/** `root` may read all keys, and `app` only those that start with "a". */
const AUTH_SETUP: readonly Write[] = [
  ...["root", "app"].flatMap((name): Write[] => [
    [`${AUTH}/RoleAdd`, pb.encodeAuthRoleAddRequest({ name })],
    [`${AUTH}/UserAdd`, pb.encodeAuthUserAddRequest({ name, options: { noPassword: true } })],
    [`${AUTH}/UserGrantRole`, pb.encodeAuthUserGrantRoleRequest({ user: name, role: name })],
  ]),
  [
    `${AUTH}/RoleGrantPermission`,
    pb.encodeAuthRoleGrantPermissionRequest({
      name: "app",
      perm: { key: utf8ToBytes("a"), rangeEnd: utf8ToBytes("b") },
    }),
  ],
  [`${AUTH}/AuthEnable`, new Uint8Array(0)],
];

export interface ClusterOptions {
  readonly random: SeededRandom;
  readonly hasAuth: boolean;
  /** Drives the periodic progress notifications. Without timers, there are none. */
  readonly timers: Timers | undefined;
  /** As Go etcd 3.5, responds to a progress request although a watch starts in the future. */
  readonly reportsProgressEarly: boolean;
}

export class ReplayedCluster {
  readonly options: ClusterOptions;
  /** The member that the proxy reaches. */
  member!: ServedMemberAlone;
  /** A member that never lags, restarts or compacts. */
  reference!: ServedMemberAlone;
  isReachable = true;
  readonly #log: Write[] = [];
  /** The number of writes that `member` has applied. */
  #appliedCount = 0;
  #tokenEpoch = 0;
  #channels: SimulatedChannel[] = [];

  constructor(options: ClusterOptions) {
    this.options = options;
  }

  get writesCount(): number {
    return this.#log.length;
  }

  /** Whether the proxy is connected, and no message is in flight. */
  get isIdle(): boolean {
    return (
      this.#channels.some(({ isOpen }) => isOpen) && this.#channels.every(({ isIdle }) => isIdle)
    );
  }

  /** Returns the metadata with a valid token of the user. */
  login(user: string): Record<string, string> {
    return this.options.hasAuth ? { token: `${user}.${this.#tokenEpoch}` } : {};
  }

  expireTokens(): void {
    this.#tokenEpoch++;
  }

  /** A lagging member applies the write in `catchUp`. */
  async write(path: string, request: Uint8Array): Promise<void> {
    const isLagging = this.#appliedCount < this.#log.length;
    this.#log.push([path, request]);
    if (path !== COMPACT) await this.#apply(this.reference, [[path, request]]);
    if (!isLagging) await this.catchUp();
  }

  async compact(revision: number): Promise<void> {
    await this.catchUp();
    if (revision <= this.member.store.compactRevision) return;
    await this.write(COMPACT, pb.encodeCompactionRequest({ revision }));
  }

  async catchUp(): Promise<void> {
    await this.#apply(this.member, this.#log.slice(this.#appliedCount));
    this.#appliedCount = this.#log.length;
  }

  disconnect(): void {
    for (const channel of this.#channels.splice(0)) channel.close();
  }

  /** Replaces the member by one that has applied only `writesCount` writes. */
  async failOver(writesCount: number): Promise<void> {
    this.disconnect();
    this.member = await this.#replay(this.#log.slice(0, writesCount));
    this.#appliedCount = writesCount;
  }

  /** Starts the cluster from the state after `writesCount` writes. */
  async restore(writesCount: number): Promise<void> {
    this.#log.length = writesCount;
    await this.failOver(writesCount);
    this.reference = await this.#replay(this.#log.filter(([path]) => path !== COMPACT));
  }

  readonly connect = async (): Promise<Channel> => {
    if (!this.isReachable) throw new Error("connection refused");
    const channel = new SimulatedChannel(this.member, this.options);
    this.#channels.push(channel);
    return channel;
  };

  /** Serves the watchers that are behind, and delivers some of the messages in flight. */
  tick(): void {
    for (const member of [this.member, this.reference]) serveHistory(member);
    for (const channel of this.#channels) channel.tick();
  }

  async #replay(writes: readonly Write[]): Promise<ServedMemberAlone> {
    const { timers, hasAuth } = this.options;
    const callerOf = (token: string) => {
      const [username = "", epoch] = token.split(".");
      if (Number(epoch) !== this.#tokenEpoch) throw new RequestError("InvalidAuthToken");
      return { username, authRevision: member.store.auth.revision };
    };
    const tokens = { callerOf, issue: () => "" };
    const member: ServedMemberAlone = new ServedMemberAlone({ tokens, ...(timers && { timers }) });
    await this.#apply(member, hasAuth ? [...AUTH_SETUP, ...writes] : writes);
    return member;
  }

  async #apply(member: ServedMemberAlone, writes: readonly Write[]): Promise<void> {
    for (const [path, request] of writes) {
      const { status, errorText } = await member.call(path, request, {
        metadata: this.login("root"),
      });
      if (status !== GrpcStatus.OK) throw new Error(`${path}: ${errorText}`);
    }
  }
}

function serveHistory({ store }: ServedMemberAlone): void {
  while (store.watchHub.catchUp() === "behind");
}

/** A connection whose calls have independent, random delays. */
class SimulatedChannel implements Channel {
  readonly localAddress = "";
  readonly closed: Promise<void>;
  isOpen = true;
  receivedCount = 0;
  readonly #member: ServedMemberAlone;
  readonly #options: ClusterOptions;
  readonly #calls = new Set<SimulatedCall>();
  #onClosed = (): void => {};

  constructor(member: ServedMemberAlone, options: ClusterOptions) {
    this.#member = member;
    this.#options = options;
    this.closed = new Promise((resolve) => {
      this.#onClosed = resolve;
    });
  }

  get isIdle(): boolean {
    return [...this.#calls].every((call) => call.isIdle);
  }

  async unary(path: string, request: Uint8Array, options: { metadata: CallMetadata }) {
    const call = this.stream(path, options);
    call.send(request);
    for await (const response of call) return response;
    throw new Error(`${path} has no response`);
  }

  stream(path: string, { metadata }: { metadata: CallMetadata }): SimulatedCall {
    const call = new RecordedCall(path, { metadata: Object.fromEntries(metadata) });
    const simulated = new SimulatedCall(this.#member, call, this.#options);
    if (this.isOpen) this.#calls.add(simulated);
    else simulated.cancel();
    return simulated;
  }

  tick(): void {
    for (const call of this.#calls) {
      if (call.isClosed) this.#calls.delete(call);
      else call.tick();
    }
    this.receivedCount++;
  }

  close(): void {
    this.isOpen = false;
    for (const call of this.#calls) call.cancel();
    this.#onClosed();
  }
}

class SimulatedCall implements ChannelStream {
  isClosed = false;
  readonly #member: ServedMemberAlone;
  readonly #call: RecordedCall;
  readonly #options: ClusterOptions;
  readonly #requests: Uint8Array[] = [];
  readonly #arrived: Uint8Array[] = [];
  #wake = (): void => {};

  constructor(member: ServedMemberAlone, call: RecordedCall, options: ClusterOptions) {
    this.#member = member;
    this.#call = call;
    this.#options = options;
    member.routes.find(call.path)!.bidiStreamHandler?.(call);
  }

  get isIdle(): boolean {
    return this.isClosed || this.#requests.length + this.#call.messages.length === 0;
  }

  send(message: Uint8Array): void {
    this.#requests.push(message);
  }

  halfClose(): void {}

  cancel(): void {
    if (this.isClosed) return;
    this.#call.status = GrpcStatus.Unavailable;
    this.#call.errorText = "connection lost";
    this.#call.cancel();
    this.#close();
  }

  tick(): void {
    const { random } = this.#options;
    const { messages } = this.#call;
    while (this.#requests.length > 0 && random.chance(3, 4)) this.#serve(this.#requests.shift()!);
    while (messages.length > 0 && random.chance(3, 4)) this.#arrived.push(messages.shift()!);
    if (messages.length === 0 && !this.#call.isOpen) this.#close();
    else if (this.#arrived.length > 0) this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    while (this.#arrived.length > 0 || !this.isClosed) {
      if (this.#arrived.length > 0) yield this.#arrived.shift()!;
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
    const { status, errorText: message } = this.#call;
    if (status !== GrpcStatus.OK) throw new CallFailure({ status: status!, message, isSent: true });
  }

  #serve(request: Uint8Array): void {
    const call = this.#call;
    if (call.path !== WATCH) {
      this.#member.routes.find(call.path)!.unaryHandler!(request, call);
    } else if (
      this.#options.reportsProgressEarly &&
      pb.decodeWatchRequest(request).progressRequest
    ) {
      serveHistory(this.#member);
      const { revision } = this.#member.store;
      call.send(pb.encodeWatchResponse({ header: { revision }, watchId: -1n }));
    } else call.deliver(request);
  }

  #close(): void {
    this.isClosed = true;
    this.#wake();
  }
}
