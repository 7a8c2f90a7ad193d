import { setMaxListeners } from "node:events";
import { readFileSync } from "node:fs";
import { hostname, networkInterfaces } from "node:os";
import { decodeTextFile } from "@kvorum/base";
import { CatalogError } from "@kvorum/catalog";
import type { ReadTls } from "@kvorum/client";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Etcd } from "@kvorum/library";
import { keepingLastValid, TlsInputError, watchTlsFiles } from "@kvorum/net";
import { defineCatalogRun } from "../catalog-session.ts";
import { type AgentConfig, type ImportConfig, parseConfig, parseImportFlag } from "./config.ts";
import { runImport } from "./importer.ts";
import { NodeAgent } from "./node-agent.ts";
import { abortWith } from "./retry.ts";

export const run = defineCatalogRun(
  async (session) => {
    const { flags, terminal } = session;
    const file = flags.string("config");
    const config = file === "" ? { node: null, imports: [] } : readConfig(file);
    const imports = [...config.imports, ...parseImportFlag(flags.list("import"))];
    if (config.node === null && imports.length === 0)
      throw badArguments("there is nothing to do; set --config or --import");
    if (new Set(imports.map(({ datacenter }) => datacenter)).size < imports.length)
      throw badArguments("a data center is imported twice");

    const local = await session.lazyEtcd();
    const remotes = await Promise.all(imports.map((one) => connectRemote(session, one)));
    const log = (line: string) =>
      session.note(`${new Date(terminal.wallMs()).toISOString()} ${line}`);
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    abortWith(stop, session.signal);
    const tasks = imports.map((one, order) =>
      runImport({ local, remote: remotes[order]!, config: one, order, log }, stop.signal),
    );
    if (config.node !== null)
      tasks.push(
        new NodeAgent(local, config.node, flags.string("catalog-prefix"), log).run(stop.signal),
      );
    try {
      await Promise.all(tasks);
    } finally {
      stop.abort();
      await Promise.allSettled(tasks);
    }
  },
  { handlesInterrupt: true },
);

function readFile<Result>(path: string, parse: (bytes: Buffer) => Result): Result {
  try {
    return parse(readFileSync(path));
  } catch (error) {
    const { code, name, message } = error as NodeJS.ErrnoException;
    if (code === undefined && name !== "ValueError" && !(error instanceof CatalogError))
      throw error;
    const problem = code === "ENOENT" ? "no such file" : message;
    throw new CommandError(ExitCode.Error, `${path}: ${problem}`, error);
  }
}

function readConfig(path: string): AgentConfig {
  const addresses = Object.values(networkInterfaces())
    .flatMap((list) => list ?? [])
    .filter(({ family, internal }) => family === "IPv4" && !internal)
    .map(({ address }) => address);
  return readFile(path, (bytes) =>
    parseConfig(decodeTextFile(bytes), { name: hostname(), addresses }),
  );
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
