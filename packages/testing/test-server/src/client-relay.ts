/**
 * A TCP relay that gives a member a stable client address. Connections are forwarded while the
 * member runs, stall while it is paused, and are rejected while it is stopped.
 */

import { connect, createServer, type Server, type Socket } from "node:net";

export class ClientRelay {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #targetPort: number | null = null;
  #isPaused = false;

  constructor() {
    this.#server = createServer({ noDelay: true, pauseOnConnect: true }, (client) =>
      this.#accept(client),
    );
  }

  /** Starts listening and resolves with the bound port. */
  listen(port: number): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(port, "127.0.0.1", () => {
        this.#server.off("error", reject);
        resolve((this.#server.address() as { port: number }).port);
      });
    });
  }

  /**
   * Sets the member's port. Setting it to null marks the member as stopped and closes all open
   * connections.
   */
  set target(port: number | null) {
    this.#targetPort = port;
    if (port === null) this.#cut();
  }

  set paused(isPaused: boolean) {
    this.#isPaused = isPaused;
    for (const socket of this.#sockets) {
      if (isPaused) socket.pause();
      else socket.resume();
    }
  }

  async close(): Promise<void> {
    this.#cut();
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }

  #cut(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  #accept(client: Socket): void {
    if (this.#targetPort === null) {
      client.destroy();
      return;
    }
    const member = connect({ port: this.#targetPort, host: "127.0.0.1", noDelay: true });
    for (const [socket, other] of [
      [client, member],
      [member, client],
    ] as const) {
      this.#sockets.add(socket);
      socket.on("data", (chunk) => {
        if (!other.write(chunk)) socket.pause();
      });
      socket.on("drain", () => {
        if (!this.#isPaused) other.resume();
      });
      socket.on("end", () => other.end());
      socket.on("error", () => other.destroy());
      socket.on("close", () => {
        this.#sockets.delete(socket);
        other.destroy();
      });
      if (!this.#isPaused) socket.resume();
    }
  }
}
