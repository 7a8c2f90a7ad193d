/** A fake stream for SmallEtcd. Delivered messages are queued until they are read. */

import { CallFailure, type ChannelStream } from "@kvorum/transport";

export class SmallStream implements ChannelStream {
  onSent: (message: Uint8Array) => void = () => {};
  onEnd: () => void = () => {};
  readonly #messages: Uint8Array[] = [];
  #failure: unknown = null;
  #wake: () => void = () => {};

  send(message: Uint8Array): void {
    if (this.#failure === null) this.onSent(message);
  }

  halfClose(): void {}

  cancel(): void {
    this.end(new CallFailure({ status: 1, message: "context canceled", isSent: true }));
  }

  deliver(message: Uint8Array): void {
    this.#messages.push(message);
    this.#wake();
  }

  end(failure: unknown): void {
    if (this.#failure !== null) return;
    this.#failure = failure;
    this.onEnd();
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    for (;;) {
      const message = this.#messages.shift();
      if (message !== undefined) yield message;
      else if (this.#failure !== null) throw this.#failure;
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }
}
