/**
 * Forwards TCP connections to members without changing them, so TLS and authentication are end to
 * end between client and member. See docs/spec/proxies.md 1.
 */

import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import type { TimerHandle, Timers } from "@kvorum/base";
import {
  HttpClient,
  listening,
  listenTcp,
  type MemberMonitor,
  type TlsSettings,
} from "@kvorum/net";
import type { Logger } from "@kvorum/telemetry";
import { healthMonitor } from "../health-monitor.ts";
import { GATEWAY_DIAL_TIMEOUT_MS, GATEWAY_KEEP_ALIVE_MS } from "../limits.ts";
import { splice } from "../splice.ts";
import { hasLeader } from "./grpc-health.ts";
import type { Remote, Remotes } from "./remotes.ts";

/** The first byte of a TLS connection. */
const TLS_HANDSHAKE = 0x16;

export interface TcpGatewayOptions {
  readonly host: string;
  readonly port: number;
  readonly remotes: Remotes;
  /** Delay between attempts to reconnect to inactive members. */
  readonly retryDelayMs: number;
  /** For the health checks of members that use TLS. */
  readonly tls?: () => TlsSettings;
  readonly timers: Timers;
  readonly log: Logger;
}

export class TcpGateway {
  readonly #options: TcpGatewayOptions;
  #servers: readonly Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #client: HttpClient;
  /** Endpoints need no scheme, so a member is checked with the protocol that its clients use. */
  readonly #monitors: Readonly<Record<"http" | "https", MemberMonitor<Remote>>>;
  #timer: TimerHandle | null = null;

  constructor(options: TcpGatewayOptions) {
    this.#options = options;
    this.#client = new HttpClient({ pool: {}, tls: options.tls ?? null });
    const monitor = (scheme: string) =>
      healthMonitor({
        ...options,
        client: this.#client,
        members: () => options.remotes.all,
        urlOf: ({ address }) => `${scheme}://${address}`,
        checkGrpc: ({ host, port }, timeoutMs) => {
          const security = scheme === "https" ? { tls: options.tls?.() ?? {} } : {};
          return hasLeader({ host, port, ...security }, timeoutMs);
        },
      });
    this.#monitors = { http: monitor("http"), https: monitor("https") };
  }

  /** Resolves with the bound port. @throws the system's error */
  async listen(): Promise<number> {
    const { host, port } = this.#options;
    const socketOptions = { allowHalfOpen: true, pauseOnConnect: true, noDelay: true };
    const accept = (socket: Socket): void => void this.#forward(socket);
    this.#servers = await listenTcp({ host, port }, (address) =>
      listening(createServer(socketOptions, accept).listen(address)),
    );
    this.#retryLater();
    return (this.#servers[0]!.address() as AddressInfo).port;
  }

  /** Stops listening and closes all connections. */
  close(): void {
    this.#timer?.cancel();
    for (const monitor of Object.values(this.#monitors)) monitor.close();
    this.#client.close();
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #forward(client: Socket): Promise<void> {
    this.#keep(client);
    const { remotes } = this.#options;
    const { http, https } = this.#monitors;
    for (const remote of http.order(https.order(remotes.candidates()))) {
      let member: Socket;
      try {
        member = await dial(remote);
      } catch (error) {
        remotes.deactivate(remote, error as Error);
        continue;
      }
      remotes.activate(remote);
      this.#keep(member);
      if (client.destroyed) {
        member.destroy();
        return;
      }
      splice(client, member, (firstByte) => {
        if (member.destroyed) return;
        const monitor = firstByte === TLS_HANDSHAKE ? https : http;
        member.once(
          "close",
          monitor.guard(remote, () => member.destroy()),
        );
      });
      return;
    }
    client.destroy();
  }

  #keep(socket: Socket): void {
    this.#sockets.add(socket);
    // Both sides may stay idle indefinitely, so TCP keepalive is needed to clean up connections to
    // dead hosts.
    socket.setKeepAlive(true, GATEWAY_KEEP_ALIVE_MS);
    socket.on("error", () => {
      // Handled by the close event that follows.
    });
    socket.on("close", () => this.#sockets.delete(socket));
  }

  #retryLater(): void {
    const { timers, retryDelayMs } = this.#options;
    this.#timer = timers.after(retryDelayMs, () => void this.#retry());
  }

  async #retry(): Promise<void> {
    const { remotes, log } = this.#options;
    await Promise.all(
      remotes.inactive.map(async (remote) => {
        try {
          (await dial(remote)).destroy();
          remotes.activate(remote);
        } catch (error) {
          log.warn("failed to activate endpoint (stay inactive for another interval)", {
            address: remote.address,
            error: (error as Error).message,
          });
        }
      }),
    );
    if (this.#servers[0]!.listening) this.#retryLater();
  }
}

function dial({ host, port }: Remote): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, allowHalfOpen: true, noDelay: true });
    socket.setTimeout(GATEWAY_DIAL_TIMEOUT_MS, () => socket.destroy(new Error("i/o timeout")));
    socket.once("error", reject);
    socket.once("connect", () => {
      socket.off("error", reject);
      socket.setTimeout(0);
      resolve(socket);
    });
  });
}
