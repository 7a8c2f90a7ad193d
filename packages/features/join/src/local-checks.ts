/** TCP checks that run before the member has bound its ports. */

import { once } from "node:events";
import { createServer } from "node:net";
import { isServerAbsent } from "@kvorum/net";
import type { FirstStartHost } from "@kvorum/server/extension";
import type { Flags } from "./flags.ts";
import { JoinError } from "./join-error.ts";
import { DIAL_TIMEOUT_MS } from "./limits.ts";

type Url = FirstStartHost["config"]["listenPeerUrls"][number];

const isTcp = ({ scheme, port }: Url): boolean => scheme.startsWith("http") && /^\d+$/.test(port);

/**
 * Checks that the member's ports are free by binding and releasing each port. Without this check, a
 * port conflict would be detected only after the cluster has added the learner, and that learner
 * would then prevent other members from joining.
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
 * Whether nothing is listening at the `--join` URLs. Checks only for TCP listeners, because a
 * member without a quorum does not respond to calls.
 */
export async function isClusterAbsent({ flags, lookup }: FirstStartHost<Flags>): Promise<boolean> {
  const absent = await Promise.all(
    flags.join.map(({ text }) => isServerAbsent(text, { timeoutMs: DIAL_TIMEOUT_MS, lookup })),
  );
  return !absent.includes(false);
}
