/** The messages of one stream that wait for the link's bandwidth. */
export class SendQueue {
  readonly #messages: { readonly bytes: number; readonly sentMs: number }[] = [];
  #bytes = 0;

  /** Returns the size of the messages that have not been sent completely at `nowMs`. */
  bytesAt(nowMs: number): number {
    while (this.#messages.length > 0 && this.#messages[0]!.sentMs <= nowMs)
      this.#bytes -= this.#messages.shift()!.bytes;
    return this.#bytes;
  }

  /** Queues a message, and returns the time at which its last byte is sent. */
  add(bytes: number, earliestMs: number, bytesPerMs: number): number {
    const sentMs = Math.max(earliestMs, this.#messages.at(-1)?.sentMs ?? 0) + bytes / bytesPerMs;
    this.#messages.push({ bytes, sentMs });
    this.#bytes += bytes;
    return sentMs;
  }
}
