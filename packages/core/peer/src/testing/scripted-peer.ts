/** A fake peer on raw sockets that parses HTTP requests itself and sends scripted responses. */

import { createServer, type Server, type Socket } from "node:net";
import type { TestContext } from "node:test";
import { type Notes, TestMember } from "./test-member.ts";

export interface ScriptedRequest {
  /** The method and path, such as `POST /raft`. */
  readonly line: string;
  readonly headers: ReadonlyMap<string, string>;
  /** The body if the request has a Content-Length; empty for chunked requests. */
  readonly body: Buffer;
  readonly socket: Socket;
  /** The connection's sequence number, starting at 1. */
  readonly connection: number;
}

/** Returns the raw response to a request, or null to send no response. */
export type Script = (request: ScriptedRequest) => string | null;

export class ScriptedPeer {
  readonly url: string;
  readonly requests: ScriptedRequest[] = [];
  connectionsCount = 0;
  readonly #server: Server;
  readonly #script: Script;
  readonly #notes: Notes;
  readonly #sockets = new Set<Socket>();

  private constructor(server: Server, script: Script, notes: Notes) {
    this.#server = server;
    this.#script = script;
    this.#notes = notes;
    this.url = `http://127.0.0.1:${(server.address() as { port: number }).port}`;
    server.on("connection", (socket: Socket) => this.#accept(socket));
  }

  /**
   * Starts the peer. Each request notifies `member.notes`, so that `member.until` can wait for
   * requests.
   */
  static async listen(t: TestContext, script: Script, member: TestMember): Promise<ScriptedPeer> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const peer = new ScriptedPeer(server, script, member.notes);
    t.after(() => peer.stop());
    return peer;
  }

  stop(): Promise<void> {
    this.closeConnections();
    return new Promise((resolve) => this.#server.close(() => resolve()));
  }

  closeConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Returns the number of requests with the given request line. */
  count(line: string): number {
    return this.requests.filter((request) => request.line === line).length;
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket);
    const connection = ++this.connectionsCount;
    let bytes = Buffer.alloc(0);
    socket.on("error", () => {});
    socket.on("close", () => this.#sockets.delete(socket));
    socket.on("data", (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      for (;;) {
        const headEnd = bytes.indexOf("\r\n\r\n");
        if (headEnd < 0) return;
        const lines = bytes.toString("latin1", 0, headEnd).split("\r\n");
        const headers = new Map(
          lines.slice(1).map((line) => {
            const colon = line.indexOf(":");
            return [line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()] as const;
          }),
        );
        const bodyEnd = headEnd + 4 + Number(headers.get("content-length") ?? 0);
        if (bytes.length < bodyEnd) return;
        const body = bytes.subarray(headEnd + 4, bodyEnd);
        bytes = bytes.subarray(bodyEnd);
        this.#respond({
          line: lines[0]!.replace(" HTTP/1.1", ""),
          headers,
          body,
          socket,
          connection,
        });
        if (headers.get("transfer-encoding") === "chunked") {
          socket.removeAllListeners("data");
          return;
        }
      }
    });
  }

  #respond(request: ScriptedRequest): void {
    this.requests.push(request);
    const response = this.#script(request);
    if (response !== null) request.socket.write(response);
    this.#notes.changed();
  }
}

export const NO_CONTENT = "HTTP/1.1 204 No Content\r\n\r\n";

/** Returns a raw HTTP response with `text` as its body. */
export function plainResponse(status: number, text: string): string {
  return `HTTP/1.1 ${status} Status\r\nContent-Length: ${text.length + 1}\r\n\r\n${text}\n`;
}

/** Starts a member without peers, and stops it when the test finishes. */
export async function startMember(
  t: TestContext,
  options: Parameters<typeof TestMember.start>[0],
): Promise<TestMember> {
  const member = await TestMember.start(options);
  t.after(() => member.stop());
  return member;
}

/** Waits for one event-loop iteration, including socket I/O. */
export function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
