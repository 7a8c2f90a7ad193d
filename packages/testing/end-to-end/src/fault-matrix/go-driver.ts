/** Go's clientv3, through the program in the test kit's peers/go-client/driver. */

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { CALL_TIMEOUT_MS, type MatrixClient } from "./client.ts";

export const GO_DRIVER = "etcd-go-driver";

interface Response {
  readonly id: number;
  readonly version?: number;
  readonly error?: string;
}

interface RequestOptions {
  readonly signal?: AbortSignal;
  readonly onVersion?: (version: number) => void;
}

export class GoDriver {
  readonly #child = spawn(GO_DRIVER, { stdio: ["pipe", "pipe", "inherit"] });
  readonly #pending = new Map<number, (response: Response) => void>();
  #lastId = 0;

  constructor() {
    createInterface(this.#child.stdout).on("line", (line) => {
      const response: Response = JSON.parse(line);
      this.#pending.get(response.id)!(response);
    });
    this.#child.on("close", () => {
      for (const [id, respond] of this.#pending) respond({ id, error: `${GO_DRIVER} exited` });
    });
  }

  async connect(
    endpoints: readonly string[],
    credentials: { password: string } | { token: string },
  ): Promise<MatrixClient> {
    const client = ++this.#lastId;
    const request = (op: string, fields: object, options: RequestOptions = {}) =>
      this.#request({ op, client, ...fields }, options);
    await request("connect", { endpoints: endpoints.slice(0, 1), ...credentials });
    return {
      put: (key) => request("put", { key, timeoutMs: CALL_TIMEOUT_MS }),
      get: (key) => request("get", { key, timeoutMs: CALL_TIMEOUT_MS }),
      watch: (key, onVersion) => request("watch", { key }, { onVersion }),
      lease: (key, ttl) => request("lease", { key, ttl }),
      lock: (key, signal) => request("lock", { key }, { signal }),
      withdraw: (key) => request("unlock", { key, timeoutMs: CALL_TIMEOUT_MS }),
      spread: () => request("endpoints", { endpoints }),
    };
  }

  close(): void {
    this.#child.stdin.end();
  }

  #request(fields: object, { signal, onVersion }: RequestOptions): Promise<void> {
    const id = ++this.#lastId;
    const { stdin } = this.#child;
    if (!stdin.writable) return Promise.reject(new Error(`${GO_DRIVER} is not running`));
    const send = (message: object) =>
      stdin.writable && stdin.write(`${JSON.stringify({ id, ...message })}\n`);
    signal?.addEventListener("abort", () => send({ op: "cancel" }));
    send(fields);
    return new Promise((resolve, reject) => {
      this.#pending.set(id, ({ version, error }) => {
        if (version !== undefined) return onVersion?.(version);
        this.#pending.delete(id);
        if (error === undefined) resolve();
        else reject(new Error(error));
      });
    });
  }
}
