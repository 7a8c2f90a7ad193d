import { mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import type { Watch, WatchResponse } from "@kvorum/transport";

/** A fake upstream watch whose responses the test supplies. */
export class ScriptedWatch implements Watch {
  isCanceled = false;
  interruptionsCount = 0;
  readonly #responses: WatchResponse[] = [];
  #wake: (() => void) | null = null;

  respond(response: Partial<WatchResponse> & { readonly revision: number }): Promise<void> {
    const { revision, ...rest } = response;
    const header = { ...pb.createResponseHeader(), revision };
    this.#responses.push({ ...pb.createWatchResponse(), header, ...rest });
    this.#wake?.();
    return new Promise((resolve) => setImmediate(resolve));
  }

  events(...revisions: readonly number[]): Promise<void> {
    const events = revisions.map((modRevision) => ({
      ...mvccpb.createEvent(),
      kv: { ...mvccpb.createKeyValue(), modRevision },
    }));
    return this.respond({ revision: revisions.at(-1)!, events });
  }

  cancel(): void {
    this.isCanceled = true;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<WatchResponse> {
    while (!this.isCanceled) {
      const response = this.#responses.shift();
      if (response !== undefined) yield response;
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }
}
