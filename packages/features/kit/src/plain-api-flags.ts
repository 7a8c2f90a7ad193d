/** The plain API's flags. Features that follow its default, such as the console, read them too. */

import { type ExtensionSettings, flag, type ServerConfig } from "@kvorum/server/extension";

export const PLAIN_API_GROUP = "Plain HTTP API and console";

// biome-ignore format: one line per flag
export const plainApiFlags = {
  "enable-plain-api": flag(PLAIN_API_GROUP, "boolean", false, "Serve the plain HTTP API under /api/v1/. On by default if the JSON gateway is on and every client URL is a loopback address or a Unix socket."),
  "plain-api-read-only": flag(PLAIN_API_GROUP, "boolean", false, "Reject writes through the plain HTTP API and the console."),
};

export type PlainApiFlags = typeof plainApiFlags;

/**
 * The API is enabled by default only for local listeners, because replacing etcd with Kvorum must
 * not expose a new route to the network.
 */
export function isPlainApiEnabled({
  config,
  flags,
  isSet,
}: ExtensionSettings<PlainApiFlags>): boolean {
  if (isSet("enable-plain-api")) return flags["enable-plain-api"];
  const urls = [...config.listenClientUrls, ...config.listenClientHttpUrls];
  return config.enableGrpcGateway && urls.every(isLocal);
}

function isLocal({ scheme, hostname }: ServerConfig["listenClientUrls"][number]): boolean {
  return scheme.startsWith("unix") || /^(localhost|::1|127(\.\d+){3})$/i.test(hostname);
}
