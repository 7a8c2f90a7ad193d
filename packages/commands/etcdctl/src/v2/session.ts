/** Builds a session (cluster client and output format) from the global options. */

import type { Terminal } from "@kvorum/command-kit";
import { defaultCas, type TlsCredentials, TlsInputError, watchTlsFiles } from "@kvorum/net";
import { findEndpoints } from "@kvorum/transport";
import { ExitCode, Failure, keyFailure, plainFailure } from "./failures.ts";
import { ClusterError, DeadlineError, HttpClient } from "./http-client.ts";
import type { Options } from "./options.ts";

const DEFAULT_ENDPOINTS = "http://127.0.0.1:2379,http://127.0.0.1:4001";

export interface Session {
  readonly client: HttpClient;
  readonly terminal: Terminal;
  /**
   * `simple`, `extended` or `json`. Other values are not reported as errors until output is
   * printed.
   */
  readonly format: string;
}

/** @throws Failure. */
export async function openSession(options: Options, terminal: Terminal): Promise<Session> {
  const debug = options.flag("debug") ? (line: string) => terminal.writeError(line) : null;
  const endpoints = await endpointsOf(options, terminal);
  const tls = tlsOf(options, terminal);
  let withSystemCas: TlsCredentials | null = null;
  const client = new HttpClient({
    endpoints,
    tls: () =>
      tls.ca === undefined ? (withSystemCas ??= { ...tls, ca: defaultCas(terminal.env) }) : tls,
    credentials: await credentialsOf(options, terminal),
    headerTimeoutMs: options.milliseconds("timeout"),
    deadlineMs: terminal.wallMs() + options.milliseconds("total-timeout"),
    now: () => terminal.wallMs(),
    debug,
  });
  return { client, terminal, format: options.text("output") };
}

/** Switches to the client URLs that the members advertise, unless --no-sync is given. */
export async function synchronise(session: Session, options: Options): Promise<void> {
  const { client, terminal } = session;
  const isDebugging = options.flag("debug");
  if (!options.flag("no-sync")) {
    const given = client.endpoints.join(", ");
    if (isDebugging) terminal.writeError(`start to sync cluster using endpoints(${given})\n`);
    let urls: readonly string[] | null;
    try {
      const response = await client.send({ method: "GET", path: "/v2/members" });
      urls = response.status === 200 ? clientUrlsOf(response.body) : null;
    } catch (error) {
      // An endpoint that is not a valid host URL is reported later, by the command's request.
      const isUrlWrong =
        error instanceof ClusterError && error.errors.every((text) => text.startsWith("http:"));
      if (!isUrlWrong) throw connectionFailure(error, ExitCode.BadConnection);
      urls = null;
    }
    if (urls !== null && urls.length === 0) {
      const hint =
        "etcd cluster has no published client endpoints.\n" +
        `Try '--no-sync' if you want to access non-published client endpoints(${given}).\n`;
      throw new Failure(ExitCode.ServerError, `${hint}Error:  client: no endpoints available\n`);
    }
    if (urls !== null) client.useEndpoints(urls);
    if (isDebugging)
      terminal.writeError(`got endpoints(${client.endpoints.join(", ")}) after sync\n`);
  }
  if (isDebugging) terminal.writeError(`Cluster-Endpoints: ${client.endpoints.join(", ")}\n`);
}

/** Converts the error of a request that got no response from the cluster into a Failure. */
export function connectionFailure(error: unknown, exitCode: number): Failure {
  if (error instanceof ClusterError) {
    return new Failure(exitCode, `Error:  ${error.message}\n${error.detail}\n`);
  }
  if (error instanceof Failure) return error;
  if (error instanceof DeadlineError || error instanceof Error) {
    return keyFailure(exitCode, error.message);
  }
  throw error;
}

function clientUrlsOf(body: string): readonly string[] | null {
  try {
    const { members } = JSON.parse(body) as { members: { clientURLs: string[] }[] };
    return members.flatMap(({ clientURLs }) => clientURLs);
  } catch {
    return null;
  }
}

async function endpointsOf(options: Options, terminal: Terminal): Promise<readonly string[]> {
  const { env } = terminal;
  const domain = options.text("discovery-srv") || (env["ETCDCTL_DISCOVERY_SRV"] ?? "");
  if (domain !== "") {
    const found = await discovered(domain, options, terminal);
    if (found.length > 0) return found;
  }
  const text = [
    options.text("endpoints"),
    env["ETCDCTL_ENDPOINTS"],
    options.text("endpoint"),
    env["ETCDCTL_ENDPOINT"],
    options.text("peers"),
    env["ETCDCTL_PEERS"],
  ].find((candidate) => candidate !== undefined && candidate !== "");
  return (text ?? DEFAULT_ENDPOINTS)
    .split(",")
    .map((endpoint) => (endpoint.includes("://") ? endpoint : `http://${endpoint}`));
}

async function discovered(
  domain: string,
  options: Options,
  terminal: Terminal,
): Promise<readonly string[]> {
  const suffix = terminal.env["ETCDCTL_DISCOVERY_SRV_NAME"] ?? "";
  const mayBePlain =
    options.flag("insecure-discovery") || Boolean(terminal.env["ETCDCTL_INSECURE_DISCOVERY"]);
  const { endpoints, errors } = await findEndpoints(domain, { suffix });
  if (errors.length === 2) {
    throw plainFailure(`dns lookup errors: ${errors[0]} and ${errors[1]}`);
  }
  return endpoints.filter((endpoint) => {
    if (mayBePlain || endpoint.startsWith("https:")) return true;
    terminal.writeError(`ignoring discovered insecure endpoint "${endpoint}"\n`);
    return false;
  });
}

function tlsOf(options: Options, terminal: Terminal): TlsCredentials {
  const path = (option: string, variable: string): string =>
    options.text(option) || (terminal.env[variable] ?? "");
  try {
    return watchTlsFiles({
      certFile: path("cert-file", "ETCDCTL_CERT_FILE"),
      keyFile: path("key-file", "ETCDCTL_KEY_FILE"),
      caFile: path("ca-file", "ETCDCTL_CA_FILE"),
    })();
  } catch (error) {
    throw error instanceof TlsInputError ? plainFailure(error.message) : error;
  }
}

async function credentialsOf(
  options: Options,
  terminal: Terminal,
): Promise<{ name: string; password: string } | null> {
  const text = options.text("username") || (terminal.env["ETCDCTL_USERNAME"] ?? "");
  if (text === "") return null;
  const colon = text.indexOf(":");
  if (colon >= 0) return { name: text.slice(0, colon), password: text.slice(colon + 1) };
  return { name: text, password: await promptPassword(terminal, "Password: ") };
}

export async function promptPassword(terminal: Terminal, prompt: string): Promise<string> {
  return (await terminal.readSecret(prompt)) ?? "";
}
