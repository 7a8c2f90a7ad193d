/**
 * Sends queries to upstream DNS servers. Each attempt has a new socket and a random ID, so that a
 * forged response must guess both the port and the ID (RFC 5452).
 */

import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { connect, isIP } from "node:net";
import type { Timers } from "@kvorum/base";
import type { HostPort } from "@kvorum/catalog";
import type { MemberMonitor } from "@kvorum/net";
import {
  MAX_FORWARDED_QUERIES,
  MAX_FORWARDED_QUERIES_PER_CLIENT,
  UPSTREAM_TIMEOUT_MS,
} from "../limits.ts";
import { HEADER_BYTES, type Query } from "../wire/query.ts";
import { rcodeOf } from "../wire/response-writer.ts";
import { frame, LENGTH_BYTES, type Protocol } from "./listener.ts";

/** Opens a socket and sends `message`. Returns a function that closes the socket. */
type Send = (
  server: HostPort,
  message: Buffer,
  onMessage: (response: Buffer) => void,
  onFailure: () => void,
) => () => void;

export class Forwarder {
  readonly #servers: readonly HostPort[];
  readonly #timers: Timers;
  readonly #monitor: MemberMonitor<HostPort> | undefined;
  /** Cancels each attempt that is in flight. */
  readonly #attempts = new Set<() => void>();
  readonly #countsByClient = new Map<string, number>();
  /** The index of the server that responded last. It is tried first. */
  #preferred = 0;
  #isClosed = false;

  /** @param monitor - if the servers are members, puts the unhealthy ones last. */
  constructor(servers: readonly HostPort[], timers: Timers, monitor?: MemberMonitor<HostPort>) {
    this.#monitor = monitor;
    this.#servers = servers;
    this.#timers = timers;
  }

  /**
   * Returns the first response other than SERVFAIL and REFUSED, or else the last response. Returns
   * null if no server responds or too many queries are in flight. Never rejects.
   */
  async forward(query: Query, protocol: Protocol, client: string): Promise<Buffer | null> {
    const count = this.#countsByClient.get(client) ?? 0;
    if (this.#attempts.size >= MAX_FORWARDED_QUERIES || count >= MAX_FORWARDED_QUERIES_PER_CLIENT)
      return null;
    this.#countsByClient.set(client, count + 1);
    const servers = [
      ...this.#servers.slice(this.#preferred),
      ...this.#servers.slice(0, this.#preferred),
    ];
    let response: Buffer | null = null;
    for (const server of this.#monitor?.order(servers) ?? servers) {
      if (this.#isClosed) break;
      // An attempt times out soon, so it need not be abandoned.
      const unregister = this.#monitor?.guard(server, () => {});
      response = (await this.attempt(server, query, protocol)) ?? response;
      unregister?.();
      if (response === null || ["SERVFAIL", "REFUSED"].includes(rcodeOf(response))) continue;
      this.#preferred = this.#servers.indexOf(server);
      break;
    }
    const remaining = this.#countsByClient.get(client)! - 1;
    if (remaining === 0) this.#countsByClient.delete(client);
    else this.#countsByClient.set(client, remaining);
    return response;
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#attempts) cancel();
  }

  /** Queries one server. Returns null if it does not respond. */
  attempt(server: HostPort, query: Query, protocol: Protocol): Promise<Buffer | null> {
    const message = Buffer.from(query.message);
    message.writeUInt16BE(randomInt(0x1_0000));
    const questionEnd = query.question?.end ?? HEADER_BYTES;
    return new Promise((resolve) => {
      const finish = (response: Buffer | null): void => {
        if (!this.#attempts.delete(fail)) return;
        timer.cancel();
        closeSocket();
        resolve(response);
      };
      const fail = (): void => finish(null);
      const onMessage = (response: Buffer): void => {
        if (!isResponseTo(message, questionEnd, response)) return;
        query.message.copy(response, 0, 0, 2);
        finish(response);
      };
      this.#attempts.add(fail);
      const timer = this.#timers.after(UPSTREAM_TIMEOUT_MS, fail);
      const closeSocket = (protocol === "udp" ? sendUdp : sendTcp)(
        server,
        message,
        onMessage,
        fail,
      );
    });
  }
}

function isResponseTo(query: Buffer, questionEnd: number, response: Buffer): boolean {
  const questionOf = (message: Buffer): string =>
    message.toString("latin1", HEADER_BYTES, questionEnd).toLowerCase();
  return (
    response.length >= questionEnd &&
    response.readUInt16BE(0) === query.readUInt16BE(0) &&
    response[2]! >= 0x80 &&
    questionOf(response) === questionOf(query)
  );
}

const sendUdp: Send = ({ host, port }, message, onMessage, onFailure) => {
  const socket = createSocket(isIP(host) === 6 ? "udp6" : "udp4");
  socket.on("error", onFailure).on("message", onMessage);
  socket.on("connect", () => socket.send(message, (error) => error && onFailure()));
  socket.connect(port, host);
  return () => socket.close();
};

const sendTcp: Send = (server, message, onMessage, onFailure) => {
  const socket = connect(server).on("error", onFailure).on("close", onFailure);
  let received = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    if (received.length < LENGTH_BYTES) return;
    const end = LENGTH_BYTES + received.readUInt16BE();
    if (received.length < end) return;
    onMessage(received.subarray(LENGTH_BYTES, end));
    socket.destroy();
  });
  socket.write(frame(message));
  return () => socket.destroy();
};
