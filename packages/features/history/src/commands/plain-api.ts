/** Calls the plain API of a member with the command's TLS settings and credentials. */

import type { IncomingHttpHeaders } from "node:http";
import { bytesToHex } from "@kvorum/base";
import { API_PREFIX } from "@kvorum/feature-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { HttpClient } from "@kvorum/net";
import { endpointUrl, parseEndpoint, usesTls } from "@kvorum/transport";

/** A response with another status than 200. */
export class StatusError extends Error {
  readonly status: number;
  /** The `code` of the problem document, or empty. */
  readonly code: string;

  constructor(status: number, body: string) {
    super(`HTTP status ${status}`);
    this.status = status;
    this.code = /"code": ?"(\w+)"/.exec(body)?.[1] ?? "";
  }
}

export type Get = <Json>(path: string) => Promise<{ json: Json; headers: IncomingHttpHeaders }>;

export const escapeBytes = (bytes: Uint8Array): string => bytesToHex(bytes).replace(/../g, "%$&");

export async function endpointUrls(session: Session): Promise<string[]> {
  const { endpoints, tls } = await session.connection();
  const parsed = endpoints.map(parseEndpoint);
  return parsed.map((endpoint) => endpointUrl(endpoint, usesTls(parsed, tls !== null)));
}

export async function connect(session: Session, url: string): Promise<Get> {
  const { credentials } = await session.connection();
  const client = new HttpClient({ tls: await session.httpTls() });
  const authorization =
    credentials?.kind === "password"
      ? `Basic ${Buffer.from(`${credentials.name}:${credentials.password}`).toString("base64")}`
      : credentials && `Bearer ${credentials.token}`;
  return async (path) => {
    const { status, headers, body } = await client.send(url, {
      path: `${API_PREFIX}/${path}`,
      headers: authorization === null ? {} : { authorization },
      signal: session.signal,
      connectTimeoutMs: session.flags.durationMs("dial-timeout"),
      idleTimeoutMs: session.flags.durationMs("command-timeout"),
    });
    if (status !== 200) throw new StatusError(status, body.toString());
    return { json: JSON.parse(body.toString()), headers };
  };
}
