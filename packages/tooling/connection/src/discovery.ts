/** Endpoints from DNS SRV records (docs/spec/etcdctl.md 4). */

import { CommandError, ExitCode, type FlagSet, type Terminal } from "@kvorum/command-kit";
import { findEndpoints } from "@kvorum/transport";

export interface Discovered {
  /** The discovered endpoints, which replace `--endpoints`. */
  readonly endpoints: readonly string[];
  /** The name that server certificates must match, or "" to use each endpoint's host. */
  readonly serverName: string;
}

/**
 * Looks up the endpoints. Returns null if `--discovery-srv` is not set or no records were found.
 */
export async function discoverEndpoints(
  flags: FlagSet,
  terminal: Terminal,
): Promise<Discovered | null> {
  const domain = flags.string("discovery-srv");
  if (domain === "") return null;
  const { endpoints, errors } = await findEndpoints(domain, {
    suffix: flags.string("discovery-srv-name"),
  });
  if (errors.length === 2) {
    throw new CommandError(ExitCode.Error, `dns lookup errors: ${errors[0]} and ${errors[1]}`);
  }
  if (endpoints.length === 0) return null;
  if (flags.bool("insecure-discovery")) return { endpoints, serverName: "" };
  const secure = endpoints.filter((endpoint) => {
    if (endpoint.startsWith("https://")) return true;
    terminal.writeError(`ignoring discovered insecure endpoint "${endpoint}"\n`);
    return false;
  });
  return { endpoints: secure, serverName: domain };
}
