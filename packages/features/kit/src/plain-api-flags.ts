import { type ExtensionSettings, flag, type ServerConfig } from "@kvorum/server/extension";

export const GROUP = "Plain HTTP API and console";

// biome-ignore format: one line per flag
export const flags = {
  "enable-plain-api": flag(GROUP, "boolean", false, "Serve the plain HTTP API under /api/v1/. On by default if the JSON gateway is on and every client URL is a loopback address or a Unix socket."),
  "plain-api-read-only": flag(GROUP, "boolean", false, "Reject writes through the plain HTTP API and the console."),
};

export type Flags = typeof flags;

/**
 * The API is enabled by default only for local listeners, because replacing etcd with Kvorum must
 * not expose a new route to the network.
 */
export function isPlainApiEnabled({ config, flags, isSet }: ExtensionSettings<Flags>): boolean {
  if (isSet("enable-plain-api")) return flags["enable-plain-api"];
  const urls = [...config.listenClientUrls, ...config.listenClientHttpUrls];
  return config.enableGrpcGateway && urls.every(isLocal);
}

function isLocal({ scheme, hostname }: ServerConfig["listenClientUrls"][number]): boolean {
  return scheme.startsWith("unix") || /^(localhost|::1|127(\.\d+){3})$/i.test(hostname);
}
