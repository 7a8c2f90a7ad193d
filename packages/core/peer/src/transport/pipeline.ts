/**
 * Sends one message per POST /raft, for members that currently have no stream. Up to four requests
 * per member run concurrently, so order is not preserved. See docs/spec/peer-protocol.md 4.
 */

import { messageOf } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import { CLUSTER_ID_MISMATCH, INCOMPATIBLE_VERSION, idText, reportsRemoval } from "./identity.ts";
import { writeMessage } from "./message-codec.ts";
import { OutputBuffer } from "./output-buffer.ts";
import { PeerClient, type PeerResponse } from "./peer-client.ts";
import type { PeerStatus } from "./peer-status.ts";
import type { TransportContext } from "./transport-context.ts";
import type { UrlRotation } from "./url-rotation.ts";

interface Post {
  readonly body: Uint8Array;
  /**
   * Whether the message is safe to retry. The peer may have received it even if no response
   * arrived. Raft tolerates duplicate messages, but a forwarded proposal would be applied twice.
   */
  readonly isIdempotent: boolean;
}

export class Pipeline {
  readonly #context: TransportContext;
  readonly #peerId: bigint;
  readonly #client: PeerClient;
  /** Null for remotes, whose connection state is not tracked. */
  readonly #status: PeerStatus | null;
  readonly #queue: Post[] = [];
  #queuedBytes = 0;
  #inFlight = 0;
  #isStopped = false;

  constructor(
    context: TransportContext,
    options: { peerId: bigint; urls: UrlRotation; status: PeerStatus | null },
  ) {
    this.#context = context;
    this.#peerId = options.peerId;
    this.#client = new PeerClient(context, options.urls);
    this.#status = options.status;
  }

  /** See `PeerTransport.proposalCapacityOf`. */
  get proposalCapacity(): number {
    const { pipelineQueueBytes, pipelineQueueMessages } = this.#context.limits;
    if (this.#queue.length >= pipelineQueueMessages / 2) return 0;
    return pipelineQueueBytes / 2 - this.#queuedBytes;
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
    const isIdempotent = message.type !== raftpb.MessageType.MsgProp;
    this.#queue.push({ body, isIdempotent });
    this.#queuedBytes += body.length;
    this.#next();
    return true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#queue.length = 0;
    this.#queuedBytes = 0;
    this.#client.close();
  }

  #next(): void {
    while (this.#inFlight < this.#context.limits.pipelineInFlight && this.#queue.length > 0) {
      const post = this.#queue.shift()!;
      this.#queuedBytes -= post.body.length;
      this.#inFlight++;
      this.#post(post);
    }
  }

  #post({ body, isIdempotent }: Post): void {
    this.#client
      .sendWithin(this.#context.limits.postTimeoutMs, {
        method: "POST",
        path: "/raft",
        headers: { "Content-Type": "application/protobuf" },
        body,
        // A proposal uses the pool too, but is not retried.
        ...(isIdempotent ? { isIdempotent } : {}),
      })
      .then(
        (response) => this.#onResponse(response, body.length),
        (error: unknown) => this.#failed(messageOf(error)),
      )
      .finally(() => {
        this.#inFlight--;
        this.#next();
      });
  }

  #onResponse(response: PeerResponse, sentBytes: number): void {
    if (this.#isStopped) return;
    if (response.status === 204) {
      this.#status?.activate();
      this.#context.observer.sentBytes(this.#peerId, sentBytes);
    } else {
      this.#failed(rejectionOf(this.#context, this.#peerId, response));
      if (reportsRemoval(response)) this.#context.removedFromCluster();
    }
  }

  #failed(reason: string): void {
    if (this.#isStopped) return;
    this.#status?.deactivate("write", reason);
    this.#context.lost(this.#peerId, 1);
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
  const isDue = (reason: string): boolean =>
    response.status === 412 &&
    text === reason &&
    context.rejections.isDue(peerId, `message ${reason}`);
  if (reportsRemoval(response)) {
    context.logger.error("the member has been permanently removed from the cluster", fields);
  } else if (isDue(INCOMPATIBLE_VERSION)) {
    context.logger.error(
      "request sent was ignored by remote peer due to server version incompatibility",
      fields,
    );
  } else if (isDue(CLUSTER_ID_MISMATCH)) {
    context.logger.error("request sent was ignored by remote peer due to cluster ID mismatch", {
      ...fields,
      "local-member-cluster-id": context.identity.clusterText,
    });
  }
  return `status ${response.status} ${text}`;
}
