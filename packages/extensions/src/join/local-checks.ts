/** TCP checks that run before the member has bound its ports. */

import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { FirstStartHost } from "@kvorum/server/extension";
import type { Flags } from "./flags.ts";
import { JoinError } from "./join-error.ts";
import { DIAL_TIMEOUT_MS } from "./limits.ts";

type Url = FirstStartHost["config"]["listenPeerUrls"][number];

const isTcp = ({ scheme, port }: Url): boolean => scheme.startsWith("http") && /^\d+$/.test(port);

/**
 * Binds and releases each port. Otherwise a conflict would surface only after the cluster has added
 * the learner, which would then keep other members from joining.
 *
 * @throws JoinError
 */
export async function checkPortsAreFree({ config }: FirstStartHost<Flags>): Promise<void> {
  const { listenClientHttpUrls, listenClientUrls, listenMetricsUrls, listenPeerUrls } = config;
  const urls = [listenPeerUrls, listenClientUrls, listenClientHttpUrls, listenMetricsUrls].flat();
  for (const url of urls.filter(isTcp)) {
    const server = createServer((socket) => socket.destroy());
    try {
      await once(server.listen(Number(url.port), url.hostname || undefined), "listening");
    } catch (cause) {
      throw new JoinError(`cannot listen on ${url.text}: ${(cause as Error).message}`, { cause });
    }
    await once(server.close(), "close");
  }
}

/**
 * Whether no process exists at any `--join` URL: each connection is refused, or the host name does
 * not exist. A timeout or a DNS failure proves nothing. A member without a quorum does not respond
 * to calls, but accepts connections.
 */
export async function isClusterAbsent({ flags, lookup }: FirstStartHost<Flags>): Promise<boolean> {
  const isAbsent = async (url: Url): Promise<boolean> => {
    if (!isTcp(url)) return false;
    const socket = connect({ host: url.hostname, port: Number(url.port), lookup });
    try {
      await once(socket, "connect", { signal: AbortSignal.timeout(DIAL_TIMEOUT_MS) });
      return false;
    } catch (error) {
      return provesAbsence(error as Error);
    } finally {
      socket.destroy();
    }
  };
  return (await Promise.all(flags.join.map(isAbsent))).every(Boolean);
}

function provesAbsence(error: NodeJS.ErrnoException): boolean {
  if (error instanceof AggregateError) return error.errors.every(provesAbsence);
  return error.code === "ECONNREFUSED" || error.message.endsWith(": no such host");
}
