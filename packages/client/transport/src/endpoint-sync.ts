/** Keeps a client's endpoints in step with the cluster's member list. */

import { pause } from "@kvorum/base/system";
import type { etcdserverpb as pb } from "@kvorum/proto";
import type { CallOptions, Client } from "./client.ts";
import { addressText, type Endpoint, EndpointError, parseEndpoint } from "./endpoint.ts";
import { cluster } from "./methods.ts";

interface SyncOptions extends Pick<CallOptions, "timeoutMs"> {
  readonly intervalMs: number;
  readonly onChange?: (endpoints: readonly string[]) => void;
  readonly onError: (error: unknown) => void;
}

/** Reads the member list now and then every `intervalMs`, until the client is closed. */
export async function syncEndpoints(client: Client, options: SyncOptions): Promise<void> {
  const { intervalMs, onChange, onError, ...call } = options;
  const { closing, timers, endpoints: configured } = client;
  while (!closing.aborted) {
    try {
      const { members } = await client.unary(cluster.memberList, { linearizable: true }, call);
      if (closing.aborted) return;
      const endpoints = mergeEndpoints(configured, members);
      if (endpoints.join() !== client.endpoints.map(({ text }) => text).join()) {
        client.setEndpoints(endpoints);
        onChange?.(endpoints);
      }
    } catch (error) {
      if (!closing.aborted) onError(error);
    }
    await pause(intervalMs, closing, timers);
  }
}

/**
 * Returns the configured endpoints, followed by the usable client URLs of the voting members. The
 * configured endpoints are kept, because the advertised URLs may be unreachable from this host.
 */
export function mergeEndpoints(
  configured: readonly Endpoint[],
  members: readonly Pick<pb.Member, "isLearner" | "clientURLs">[],
): string[] {
  const needsTls = configured.some(({ security }) => security === "tls");
  const isSameHost = configured.every(isLocal);
  const texts = configured.map(({ text }) => text);
  const addresses = new Set(configured.map(addressText));
  for (const url of members.flatMap(({ isLearner, clientURLs }) => (isLearner ? [] : clientURLs))) {
    const endpoint = tryParse(url);
    if (endpoint === null || addresses.has(addressText(endpoint))) continue;
    // Never send credentials in plaintext, and never mistake a server on this host for a remote
    // member that advertises localhost.
    if ((needsTls && endpoint.security !== "tls") || (isLocal(endpoint) && !isSameHost)) continue;
    addresses.add(addressText(endpoint));
    texts.push(url);
  }
  return texts;
}

function tryParse(url: string): Endpoint | null {
  try {
    return parseEndpoint(url);
  } catch (error) {
    if (error instanceof EndpointError) return null;
    throw error;
  }
}

function isLocal({ address }: Endpoint): boolean {
  return address.kind === "unix" || /^(localhost|127\.[\d.]+|0\.0\.0\.0|::1?)$/i.test(address.host);
}
