/** Starts the listeners that `--consul-servers` and `--dns-servers` ask for. */

import { isIP } from "node:net";
import { formatAddress, type HostPort, parseAddress } from "@kvorum/catalog";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { clientFilter } from "../../dns/client-filter.ts";
import { DEFAULT_NETWORKS, parseNetwork } from "../../dns/settings.ts";
import type { Listener } from "../../dns/transport/listener.ts";
import type { NodeConfig } from "./config.ts";
import { type ConsulProxyOptions, listenConsulProxy } from "./consul-proxy.ts";
import { listenDnsProxy } from "./dns-proxy.ts";
import { readFile } from "./files.ts";
import type { Log } from "./retry.ts";

/** Returns a function that closes the listeners. Nothing stays bound if this function throws. */
export async function startProxies(
  { flags }: Session,
  node: NodeConfig | null,
  control: Pick<ConsulProxyOptions, "reload" | "leave">,
  log: Log,
) {
  const listeners: Listener[] = [];
  const close = () => Promise.all(listeners.map((listener) => listener.close()));
  const bind = async (
    flag: string,
    subject: string,
    start: (address: HostPort) => Promise<Listener>,
  ) => {
    const address = ipAndPort(flag, flags.string(flag));
    const listener = await start(address).catch((error: Error) => {
      throw new CommandError(ExitCode.Error, `--${flag}: ${error.message}`, error);
    });
    listeners.push(listener);
    log(`serving ${subject} on ${formatAddress({ ...address, port: listener.port })}`);
  };
  const servers = flags.list("consul-servers").map(parseServerUrl);
  const dnsServers = flags.list("dns-servers").map((text) => ipAndPort("dns-servers", text));
  try {
    if (servers.length > 0 && node !== null) {
      const cacert = flags.string("cacert");
      const ca = cacert === "" ? undefined : readFile(cacert, (bytes) => bytes);
      await bind("consul-listen", "Consul's API", (address) =>
        listenConsulProxy({ address, servers, node, ca, log, ...control }),
      );
    }
    if (dnsServers.length > 0) {
      const isAllowed = clientFilter(DEFAULT_NETWORKS.map(parseNetwork));
      await bind("dns-listen", "DNS", (address) =>
        listenDnsProxy(address, dnsServers, isAllowed, log),
      );
    }
  } catch (error) {
    await close();
    throw error;
  }
  return close;
}

function ipAndPort(flag: string, text: string): HostPort {
  const address = parseAddress(text);
  const hasPort =
    address !== null && (address.port !== 0 || (flag !== "dns-servers" && text.endsWith(":0")));
  if (hasPort && isIP(address.host) !== 0) return address;
  throw badArguments(`--${flag} must be an IP address and a port, not "${text}"`);
}

function parseServerUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`) return url;
  throw badArguments(
    "--consul-servers must be URLs without credentials or a path, such as http://10.0.0.1:8500",
  );
}
