/** `etcd gateway start`. docs/spec/proxies.md 1. */

import { lookup } from "node:dns/promises";
import { CommandError, type FlagSet } from "@kvorum/command-kit";
import {
  keepingLastValid,
  memoizeLast,
  type TlsCredentials,
  TlsInputError,
  type TlsSettings,
  watchTlsFiles,
} from "@kvorum/net";
import { followEndpoints, initialEndpoints } from "../endpoints/member-endpoints.ts";
import { parseRemote, type Remote, Remotes } from "../gateway/remotes.ts";
import { TcpGateway } from "../gateway/tcp-gateway.ts";
import type { RunProxy } from "./process-port.ts";
import {
  createLog,
  forEver,
  listenFailure,
  notifyReady,
  sourceOf,
  splitAddress,
} from "./shared.ts";

export const startGateway: RunProxy = async (flags, words, process) => {
  const { terminal, timers } = process;
  const log = createLog(process, "info");
  log.info("Running: ", { args: words });
  const source = sourceOf(flags, "trusted-ca-file");
  /** etcd prints address errors to stdout. */
  const reject = (text: string): number => {
    terminal.writeOut(text);
    return 1;
  };
  let endpoints: readonly string[];
  let remotes: readonly Remote[];
  try {
    endpoints = (await initialEndpoints(source, log)).filter((endpoint) => endpoint !== "");
    remotes = endpoints.map(parseRemote);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return reject(error.message);
  }
  const listenText = flags.string("listen-addr");
  const listen = splitAddress(listenText);
  if (listen === null) return reject(`failed to validate listen address: ${listenText}\n`);
  const own = await addressOf(listen.host);
  if (own === null) return reject(`failed to resolve listen host: ${listen.host}\n`);
  for (const { host, port, address } of remotes) {
    const resolved = await addressOf(host);
    // A member discovered through DNS may become resolvable later.
    if (resolved === null && source.srvDomain === "") {
      return reject(`failed to resolve endpoint host: ${host}\n`);
    }
    if (resolved === own && port === listen.port) {
      const whole = `${address}->${resolved}:${port}`;
      return reject(
        `SRV or endpoint (${whole}) should not resolve to the gateway listen addr (${listenText})\n`,
      );
    }
  }
  if (remotes.length === 0) return reject("no endpoints found\n");
  const members = new Remotes(remotes, log);
  const gateway = new TcpGateway({
    ...listen,
    remotes: members,
    tls: healthCheckTls(flags, source.discoveryCa),
    timers,
    log,
    retryDelayMs: flags.durationMs("retry-delay"),
  });
  try {
    await gateway.listen();
  } catch (error) {
    throw listenFailure(listenText, error);
  }
  process.onStop(async () => gateway.close());
  followEndpoints({
    source,
    current: endpoints,
    timers,
    log,
    onChange: (changed) => members.replace(changed.map(parseRemote)),
  });
  notifyReady(process, log);
  log.info("ready to proxy client requests", { endpoints: remotes.map(({ address }) => address) });
  return await forEver();
};

/**
 * A health check sends no secret and only selects among members that clients verify themselves, so
 * it also works without a CA. Host names are not checked, because a member's certificate may name
 * only the gateway.
 * @throws CommandError if the certificate or the key is unusable.
 */
function healthCheckTls(flags: FlagSet, ca: Uint8Array | null): () => TlsSettings {
  const trust = ca === null ? { isServerVerified: false } : { ca, checkIdentity() {} };
  const settingsOf = memoizeLast((pair: TlsCredentials) => ({ ...pair, ...trust }));
  try {
    const read = watchTlsFiles({
      certFile: flags.string("cert"),
      keyFile: flags.string("key"),
      caFile: "",
    });
    return keepingLastValid(() => settingsOf(read()));
  } catch (error) {
    throw error instanceof TlsInputError ? new CommandError(1, error.message, error) : error;
  }
}

async function addressOf(host: string): Promise<string | null> {
  if (host === "") return "0.0.0.0";
  try {
    return (await lookup(host)).address;
  } catch {
    // The caller decides how to handle a failed lookup.
    return null;
  }
}
