import { setMaxListeners } from "node:events";
import { decodeTextFile } from "@kvorum/base";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Etcd } from "@kvorum/library";
import { keepingLastValid, TlsInputError, watchTlsFiles } from "@kvorum/net";
import { pause, type ReadTls, referencedTimers } from "@kvorum/transport";
import { defineCatalogRun } from "../catalog-session.ts";
import { type ImportConfig, parseImportFlag } from "./config.ts";
import { type LoadedConfig, readConfig, readFile } from "./files.ts";
import { runImport } from "./importer.ts";
import { NodeAgent } from "./node-agent.ts";
import { startProxies } from "./proxies.ts";
import { abortWith, type Log } from "./retry.ts";

export const run = defineCatalogRun(
  async (session) => {
    const { flags, terminal } = session;
    const log = (line: string) =>
      session.note(`${new Date(terminal.wallMs()).toISOString()} ${line}`);
    const config = readConfig(session, log);
    const imports = [...config.imports, ...parseImportFlag(flags.list("import"))];
    if (config.node === null && imports.length + flags.list("dns-servers").length === 0)
      throw badArguments("there is nothing to do; set --config or --import, or see --help");
    if (new Set(imports.map(({ datacenter }) => datacenter)).size < imports.length)
      throw badArguments("a data center is imported twice");

    const local = await session.lazyEtcd();
    const remotes = await Promise.all(imports.map((one) => connectRemote(session, one)));
    const prefix = flags.string("catalog-prefix");
    const agent = config.node && new NodeAgent(local, config.node, config.owner, prefix, log);
    const reload = () => reloadFiles(config, agent, log);
    const stop = new AbortController();
    const control = { reload, leave: () => stop.abort() };
    const closeProxies = await startProxies(session, config.node, control, log);
    const releaseHangup = terminal.onHangup(() => void reload());
    setMaxListeners(0, stop.signal);
    abortWith(stop, session.signal);
    const tasks = imports.map((one, order) =>
      runImport({ local, remote: remotes[order]!, config: one, order, log }, stop.signal),
    );
    if (agent !== null) tasks.push(agent.run(stop.signal));
    tasks.push(pause(Number.POSITIVE_INFINITY, stop.signal, referencedTimers));
    try {
      await Promise.all(tasks);
    } finally {
      stop.abort();
      await Promise.allSettled([...tasks, closeProxies()]);
      releaseHangup();
    }
  },
  { handlesInterrupt: true },
);

/** Returns the error message, or null on success. A failed reload never stops the agent. */
async function reloadFiles(config: LoadedConfig, agent: NodeAgent | null, log: Log) {
  log("reloading the configuration");
  try {
    const node = config.reread();
    if (node !== null) await agent?.reload(node);
    log("reloaded the configuration");
    return null;
  } catch (error) {
    const message = `failed to reload; keeping the previous configuration: ${(error as Error).message}`;
    log(message);
    return message;
  }
}

/**
 * Connects to a remote cluster, by default with the local cluster's certificates. The local
 * password is never sent to another cluster.
 */
async function connectRemote(session: Session, config: ImportConfig): Promise<Etcd> {
  const { endpoints, user, passwordFile, cacert, cert, key } = config;
  const password = user === "" ? "" : readFile(passwordFile, decodeTextFile).replace(/\n$/, "");
  const credentials = user === "" ? null : ({ kind: "password", name: user, password } as const);
  if (cacert === "" && cert === "") return await session.lazyEtcd({ endpoints, credentials });
  let tls: ReadTls;
  try {
    tls = keepingLastValid(watchTlsFiles({ caFile: cacert, certFile: cert, keyFile: key }));
  } catch (error) {
    if (!(error instanceof TlsInputError)) throw error;
    throw new CommandError(ExitCode.Error, `import of ${config.datacenter}: ${error.message}`);
  }
  return await session.lazyEtcd({ endpoints, credentials, tls });
}
