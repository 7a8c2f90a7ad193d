/**
 * An outgoing stream. The peer opens the connection, and this member writes messages for that peer
 * to the response body. See docs/spec/peer-protocol.md 3, 5 and 6.
 *
 * Messages are encoded immediately into one buffer. Once per event-loop iteration, `flush` sends
 * the buffer as one HTTP chunk in one socket write. While the socket is busy, the buffer
 * accumulates further messages up to a limit. Messages above the limit are dropped, because Raft
 * recovers from loss but not from delay.
 *
 * Chunks are framed here and written directly to the socket, because Node's response object would
 * make three writes for each chunk.
 */

import type { Socket } from "node:net";
import type { TimerHandle } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import { AppendEncoder } from "./append-frames.ts";
import { MessageEncoder } from "./message-frames.ts";
import { OutputBuffer } from "./output-buffer.ts";
import { DirectWriter } from "./socket-io.ts";
import type { FrameEncoder, StreamKind } from "./stream-kind.ts";
import type { TransportContext } from "./transport-context.ts";

/** Maximum bytes per socket write. `writeStalledMs` applies to each such write. */
const WRITE_BYTES = 1024 * 1024;
/** The offsets of sent messages are removed from `#messageEnds` once this many have accumulated. */
const FORGOTTEN_AT_ONCE = 1024;
const LAST_CHUNK = Buffer.from("0\r\n\r\n", "latin1");

export interface StreamWriterOwner {
  /** Called once when the socket closes. `messagesCount` messages may not have reached the peer. */
  writerClosed(writer: StreamWriter, reason: string, messagesCount: number): void;
  /** Called after `bytes` bytes of messages were passed to the socket. */
  writerSent(bytes: number): void;
}

export class StreamWriter {
  readonly kind: StreamKind;
  readonly #context: TransportContext;
  readonly #socket: Socket;
  readonly #direct: DirectWriter;
  readonly #owner: StreamWriterOwner;
  readonly #encoder: FrameEncoder;
  readonly #output = new OutputBuffer();
  /** The end offsets, in bytes, of the messages encoded since the buffer was last empty. */
  #messageEnds: number[] = [];
  /**
   * How many of the messages in `#messageEnds` have been sent, and how many bytes were passed to
   * the socket.
   */
  #leftMessages = 0;
  #takenBytes = 0;
  #isWriting = false;
  /** Counts of started and completed writes. Their callbacks run in order. */
  #writesBegun = 0;
  #writesEnded = 0;
  #writingSinceMs = 0;
  #isClosed = false;
  #heartbeatTimer: TimerHandle;

  /** The response headers must already have been written to the socket. */
  constructor(
    context: TransportContext,
    options: {
      kind: StreamKind;
      socket: Socket;
      owner: StreamWriterOwner;
      /**
       * Whether the peer accepts frames that carry only a commit index. Applies only to the append
       * stream.
       */
      takesCommits: boolean;
    },
  ) {
    this.#context = context;
    this.kind = options.kind;
    this.#socket = options.socket;
    this.#direct = new DirectWriter(options.socket);
    this.#owner = options.owner;
    this.#encoder =
      options.kind === "message" ? new MessageEncoder() : new AppendEncoder(options.takesCommits);
    const socket = this.#socket;
    context.track(socket);
    socket.setNoDelay(true);
    socket.setTimeout(0);
    socket.on("error", (error: Error) => this.#lost(error.message));
    socket.on("end", () => this.#lost("closed by the peer"));
    socket.on("close", () => this.#lost("closed by the peer"));
    this.#heartbeatTimer = this.#armHeartbeat();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The number of messages not yet sent. */
  get waitingMessages(): number {
    return this.#messageEnds.length - this.#leftMessages;
  }

  /** See `PeerTransport.proposalCapacityOf`. */
  get proposalCapacity(): number {
    const { streamQueueBytes, streamQueueMessages } = this.#context.limits;
    if (this.waitingMessages >= streamQueueMessages / 2) return 0;
    return streamQueueBytes / 2 - this.#output.pendingBytes;
  }

  /** Encodes the message for the next `flush`. Returns false if it was dropped. */
  write(message: raftpb.Message): boolean {
    const { limits } = this.#context;
    const output = this.#output;
    if (
      this.#isClosed ||
      output.pendingBytes >= limits.streamQueueBytes ||
      (this.#isWriting && this.waitingMessages >= limits.streamQueueMessages)
    ) {
      return false;
    }
    if (!output.isChunkOpen) output.beginChunk();
    this.#encoder.write(message, output);
    this.#messageEnds.push(this.#takenBytes + output.pendingBytes);
    // One event-loop iteration may encode hundreds of large appends, so start sending early.
    if (!this.#isWriting && output.pendingBytes >= WRITE_BYTES) this.flush();
    return true;
  }

  /**
   * Passes all encoded messages to the socket. If a write is in progress, they are passed when that
   * write completes.
   */
  flush(): void {
    const output = this.#output;
    if (this.#isClosed || !output.isChunkOpen) return;
    output.endChunk();
    if (this.#isWriting) return;
    this.#takenBytes = output.offer(this.#direct);
    if (this.#takenBytes > 0) this.#owner.writerSent(this.#takenBytes);
    this.#writeOn();
  }

  /** Ends the response gracefully. Queued messages are dropped without being reported. */
  end(): void {
    if (this.#isClosed) return;
    const isIdle = !this.#isWriting;
    this.#close();
    if (isIdle) {
      this.#socket.end(LAST_CHUNK);
      this.#socket.destroySoon();
    } else this.#socket.destroy();
  }

  #writeOn(): void {
    const output = this.#output;
    const socket = this.#socket;
    while (output.pendingBytes > 0) {
      this.#countLeft();
      const bytes = output.take(WRITE_BYTES);
      this.#takenBytes += bytes.length;
      this.#owner.writerSent(bytes.length);
      this.#writesBegun++;
      socket.write(bytes, this.#onWriteEnded);
      if (socket.writableLength > 0) {
        this.#isWriting = true;
        this.#writingSinceMs = this.#context.clock.monotonicMs();
        return;
      }
      // The kernel accepted everything; only the write callback is still pending.
    }
    this.#isWriting = false;
    this.#messageEnds = [];
    this.#leftMessages = 0;
    this.#takenBytes = 0;
    output.reset();
  }

  /** Marks the messages already passed to the socket as sent. */
  #countLeft(): void {
    const ends = this.#messageEnds;
    let left = this.#leftMessages;
    while (left < ends.length && ends[left]! <= this.#takenBytes) left++;
    if (left >= FORGOTTEN_AT_ONCE) {
      ends.splice(0, left);
      left = 0;
    }
    this.#leftMessages = left;
  }

  readonly #onWriteEnded = (error?: Error | null): void => {
    this.#writesEnded++;
    if (this.#isClosed) return;
    if (error !== undefined && error !== null) this.#lost(error.message);
    else if (this.#isWriting && this.#writesEnded === this.#writesBegun) {
      // A batch can be partially encoded only inside `send`, which no callback interrupts.
      this.#writeOn();
    }
  };

  #armHeartbeat(): TimerHandle {
    return this.#context.timers.after(this.#context.limits.linkHeartbeatMs, () => {
      if (this.#isClosed) return;
      this.#heartbeatTimer = this.#armHeartbeat();
      this.#beat();
    });
  }

  #beat(): void {
    const { limits, clock } = this.#context;
    if (this.#isWriting) {
      if (clock.monotonicMs() - this.#writingSinceMs >= limits.writeStalledMs) this.#giveUp();
      // No heartbeat is needed, because the bytes in flight already prove liveness.
      return;
    }
    this.#output.beginChunk();
    this.#encoder.writeHeartbeat(this.#output);
    this.flush();
  }

  /**
   * Checks for progress once more before timing out. If this process was suspended, the write
   * callback may be waiting to run.
   */
  #giveUp(): void {
    const writesEnded = this.#writesEnded;
    this.#context.timers.soon(() => {
      if (this.#isWriting && this.#writesEnded === writesEnded) this.#lost("write timeout");
    });
  }

  #lost(reason: string): void {
    if (this.#isClosed) return;
    this.#close();
    this.#socket.destroy();
    this.#owner.writerClosed(this, reason, this.waitingMessages);
  }

  #close(): void {
    this.#isClosed = true;
    this.#heartbeatTimer.cancel();
  }
}
