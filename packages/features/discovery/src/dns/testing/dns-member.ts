/** A member that serves DNS, and clients for it. */

import { execFile } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { until } from "@kvorum/base/testing";
import { startTestMember } from "@kvorum/testkit/features";
import { queryOf, type Response, responseOf } from "./messages.ts";

export async function startWithDns(t: TestContext, flags: readonly string[] = []) {
  const member = await startTestMember(t, {
    flags: ["--listen-dns-urls=dns://127.0.0.1:0", ...flags],
  });
  const port = Number(
    /"serving DNS","address":"127\.0\.0\.1:(\d+)"/.exec(member.output.join(""))![1],
  );
  const query = (line: string): Promise<Response> => queryUdp(port, line);
  /** Waits until the name has exactly these answers. */
  const resolvesTo = (line: string, answers: readonly string[]): Promise<void> =>
    until(async () => {
      const response = await query(line);
      return response.rcode !== "SERVFAIL" && response.answers.join() === answers.join();
    });
  return { ...member, port, query, resolvesTo };
}

/** Sends a UDP query and retries it every second. Rejects if nothing listens on the port. */
export async function queryUdp(port: number, line: string): Promise<Response> {
  const socket = createSocket("udp4");
  socket.connect(port, "127.0.0.1");
  await once(socket, "connect");
  const send = (): void => socket.send(queryOf(line));
  const retries = setInterval(send, 1000);
  try {
    send();
    const [bytes] = await once(socket, "message", { signal: AbortSignal.timeout(30_000) });
    return responseOf(bytes as Buffer);
  } finally {
    clearInterval(retries);
    socket.close();
  }
}

export async function dig(port: number, words: string): Promise<string> {
  const args = ["-r", "@127.0.0.1", "-p", String(port), "+time=20", ...words.split(" ")];
  return (await promisify(execFile)("dig", args)).stdout;
}
