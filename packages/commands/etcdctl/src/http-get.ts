/** Fetches a page from a member's client port with the session's TLS settings. */

import { withSystemCas } from "@kvorum/connection";
import { HttpClient } from "@kvorum/net";
import { endpointUrl, parseEndpoint, usesTls } from "@kvorum/transport";
import type { Session } from "./session.ts";

/**
 * Fetches `path` from the first endpoint and returns the body. Rejects if the status is not 200.
 */
export async function fetchText(session: Session, path: string): Promise<string> {
  const endpoint = parseEndpoint(session.endpoints[0]!);
  const url = endpointUrl(endpoint, usesTls([endpoint], session.tls !== null));
  const client = new HttpClient({ tls: withSystemCas(session.tls, session.terminal.env) });
  const response = await client.send(url, { path, idleTimeoutMs: session.commandTimeoutMs });
  if (response.status !== 200) throw new Error(`status ${response.status}`);
  return response.body.toString();
}
