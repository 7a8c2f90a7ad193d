/**
 * Sends one message per POST /raft, for members that currently have no stream. Up to four requests
 * per member run concurrently, so order is not preserved. See docs/spec/peer-protocol.md 4.
 */

import { raftpb } from "@kvorum/proto";
import { CLUSTER_ID_MISMATCH, INCOMPATIBLE_VERSION, idText } from "./identity.ts";
import { writeMessage } from "./message-codec.ts";
import { OutputBuffer } from "./output-buffer.ts";
import type { PeerStatus } from "./peer-status.ts";
import { type PeerResponse, RequestConnection, type RequestFailure } from "./request-connection.ts";
import type { TransportContext } from "./transport-context.ts";
import type { UrlRotation } from "./url-rotation.ts";

interface Post {
  readonly body: Uint8Array;
  /**
   * Whether the message is safe to retry. The peer may have received it even if no response
   * arrived. Raft tolerates duplicate messages, but a forwarded proposal would be applied twice.
   */
  readonly mayRepeat: boolean;
  /**
   * Whether this is a retry. A message is retried if the first attempt used a pooled connection
   * that the peer had closed.
   */
  isRepeated: boolean;
}

export class Pipeline {
  readonly #context: TransportContext;
  readonly #peerId: bigint;
  readonly #urls: UrlRotation;
  /** Null for remotes, whose connection state is not tracked. */
  readonly #status: PeerStatus | null;
  readonly #queue: Post[] = [];
  #queuedBytes = 0;
  #inFlight = 0;
  readonly #connections = new Set<RequestConnection>();
  #isStopped = false;

  constructor(
    context: TransportContext,
    options: { peerId: bigint; urls: UrlRotation; status: PeerStatus | null },
  ) {
    this.#context = context;
    this.#peerId = options.peerId;
    this.#urls = options.urls;
    this.#status = options.status;
  }

  /** Encodes and queues the message synchronously. Returns false if it was dropped. */
  send(message: raftpb.Message): boolean {
    const { limits } = this.#context;
    if (
      this.#isStopped ||
      this.#queue.length >= limits.pipelineQueueMessages ||
      this.#queuedBytes >= limits.pipelineQueueBytes
    ) {
      return false;
    }
    const output = new OutputBuffer(512);
    writeMessage(message, output);
    const body = output.take(output.length);
    const mayRepeat = message.type !== raftpb.MessageType.MsgProp;
    this.#queue.push({ body, mayRepeat, isRepeated: false });
    this.#queuedBytes += body.length;
    this.#next();
    return true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#queue.length = 0;
    this.#queuedBytes = 0;
    for (const connection of this.#connections) connection.close();
    this.#connections.clear();
  }

  #next(): void {
    while (this.#inFlight < this.#context.limits.pipelineInFlight && this.#queue.length > 0) {
      const post = this.#queue.shift()!;
      this.#queuedBytes -= post.body.length;
      this.#inFlight++;
      this.#post(post);
    }
  }

  #post(post: Post): void {
    const connection = this.#connection(post.isRepeated);
    if (connection === null) {
      // Report the failure asynchronously. Reporting it within `send` would drain the whole queue
      // in one loop.
      this.#context.timers.soon(() => {
        if (!this.#isStopped) this.#ended(null, { reason: "no usable URL", wasStale: false }, post);
      });
      return;
    }
    const head =
      `POST /raft HTTP/1.1\r\n${this.#context.requestHeaders}` +
      `Content-Type: application/protobuf\r\nContent-Length: ${post.body.length}\r\n`;
    const { postTimeoutMs } = this.#context.limits;
    connection.send({ head, body: post.body }, postTimeoutMs, (response, failure) => {
      if (this.#isStopped) return;
      if (!connection.isUsable) this.#connections.delete(connection);
      if (failure?.wasStale === true && post.mayRepeat && !post.isRepeated) {
        post.isRepeated = true;
        this.#post(post);
        return;
      }
      if (failure !== null) this.#urls.failed(connection.url);
      this.#ended(response, failure, post);
    });
  }

  /** Returns a pooled or new connection to the current URL, or null if there is no URL. */
  #connection(mustBeNew: boolean): RequestConnection | null {
    const url = this.#urls.pick();
    for (const connection of this.#connections) {
      if (!connection.isUsable) {
        if (!connection.isBusy) this.#connections.delete(connection);
      } else if (connection.url !== url) {
        connection.close();
        this.#connections.delete(connection);
      } else if (!mustBeNew) return connection;
    }
    if (url === null) return null;
    const connection = new RequestConnection(this.#context, url);
    this.#connections.add(connection);
    return connection;
  }

  #ended(response: PeerResponse | null, failure: RequestFailure | null, post: Post): void {
    this.#inFlight--;
    if (response?.status === 204) {
      this.#status?.activate();
      this.#context.observer.sentBytes(this.#peerId, post.body.length);
    } else {
      const reason = failure?.reason ?? rejectionOf(this.#context, this.#peerId, response!);
      this.#status?.deactivate("write", reason);
      this.#context.lost(this.#peerId, 1);
      if (response?.status === 403) this.#context.removedFromCluster();
    }
    if (!this.#isStopped) this.#next();
  }
}

/** Describes a non-204 response to a POST, and logs errors that need an operator's attention. */
export function rejectionOf(
  context: TransportContext,
  peerId: bigint,
  response: PeerResponse,
): string {
  const text = response.text.trim().slice(0, 200);
  const fields = { "remote-peer-id": idText(peerId), error: text };
  if (response.status === 403) {
    context.logger.error("the member has been permanently removed from the cluster", fields);
  } else if (response.status === 412 && text === INCOMPATIBLE_VERSION) {
    context.logger.error(
      "request sent was ignored by remote peer due to server version incompatibility",
      fields,
    );
  } else if (response.status === 412 && text === CLUSTER_ID_MISMATCH) {
    context.logger.error("request sent was ignored by remote peer due to cluster ID mismatch", {
      ...fields,
      "local-member-cluster-id": context.identity.clusterText,
    });
  }
  return `status ${response.status} ${text}`;
}
