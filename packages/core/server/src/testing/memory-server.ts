/** A real server on in-memory storage and a fake heap, for tests that use its HTTP APIs. */

import type { TestContext } from "node:test";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { MemoryFileSystem, memoryEngine } from "@kvorum/storage";
import { Logger } from "@kvorum/telemetry";
import type { Heap } from "../memory/heap-budget.ts";
import { type RunningServer, startServer } from "../server.ts";
import { testConfig } from "./test-server.ts";

export class FakeHeap implements Heap {
  readonly limitBytes: number;
  /** Live and garbage memory as fractions of the limit. `collect()` resets the garbage to zero. */
  live = 0;
  garbage = 0;
  collections = 0;

  constructor(limitBytes = 2 ** 30) {
    this.limitBytes = limitBytes;
  }

  usedBytes(): number {
    return (this.live + this.garbage) * this.limitBytes;
  }

  async collect(): Promise<void> {
    this.collections++;
    await Promise.resolve();
    this.garbage = 0;
  }
}

export interface HttpResult {
  readonly status: number;
  readonly text: string;
}

export class MemoryServer {
  /** The log lines at level warn and above. */
  readonly warnings: string[] = [];
  readonly #fileSystem = new MemoryFileSystem();
  readonly #engine = memoryEngine({ fileSystem: this.#fileSystem, timers: unreferencedTimers });
  #server: RunningServer | null = null;

  constructor(t: TestContext) {
    t.after(() => this.#server?.stop());
  }

  get url(): string {
    return `http://127.0.0.1:${this.#server!.clientPorts[0]}`;
  }

  /** Starts the server, or restarts it on the same data. */
  async start(options: { flags?: readonly string[]; heap?: Heap } = {}): Promise<this> {
    await this.#server?.stop();
    const flags = ["--bcrypt-cost=4", ...(options.flags ?? [])];
    const sink = {
      write: (line: string) => void this.warnings.push(line),
      flush: () => {},
      close: () => {},
    };
    this.#server = await startServer(
      testConfig({ dataDir: "/data", flags }),
      Logger.create({ level: "warn", format: "json", sinks: [sink], clock: systemClock }),
      {
        clock: systemClock,
        timers: unreferencedTimers,
        storage: { fileSystem: this.#fileSystem, engine: this.#engine },
        heap: options.heap ?? new FakeHeap(),
      },
    );
    return this;
  }

  /** Sends a request. A string body is sent as a form, and `user` is `name:password`. */
  async send(
    method: string,
    path: string,
    { body, user }: { body?: string | object; user?: string } = {},
  ): Promise<HttpResult> {
    const isForm = typeof body === "string";
    const headers = new Headers();
    headers.set("Content-Type", `application/${isForm ? "x-www-form-urlencoded" : "json"}`);
    if (user !== undefined) headers.set("Authorization", `Basic ${btoa(user)}`);
    const text = body === undefined ? null : isForm ? body : JSON.stringify(body);
    const response = await fetch(this.url + path, { method, headers, body: text });
    return { status: response.status, text: await response.text() };
  }

  /** Calls the JSON gateway. */
  v3(path: string, body: object = {}): Promise<HttpResult> {
    return this.send("POST", `/v3/${path}`, { body });
  }
}
