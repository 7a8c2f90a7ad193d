/** Reads the agent's configuration from its own file and from Consul's. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { decodeTextFile } from "@kvorum/base";
import { CatalogError, invalid } from "@kvorum/catalog";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import {
  type AgentConfig,
  defaultNode,
  type HostDefaults,
  type NodeConfig,
  parseConfig,
} from "./config.ts";
import { withConsulServices } from "./consul-config.ts";
import { type ConsulFile, parseConsulFile } from "./consul-file.ts";
import { chooseAddress, hostAddresses } from "./host-address.ts";
import { installationId } from "./installation-id.ts";
import type { Log } from "./retry.ts";

export function readFile<Result>(path: string, parse: (bytes: Buffer) => Result): Result {
  return withPath(path, () => parse(readFileSync(path)));
}

function withPath<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    const { code, name, message } = error as NodeJS.ErrnoException;
    if (code === undefined && name !== "ValueError" && !(error instanceof CatalogError))
      throw error;
    const problem = code === "ENOENT" ? "no such file" : message;
    throw new CommandError(ExitCode.Error, `${path}: ${problem}`, error);
  }
}

export interface LoadedConfig extends AgentConfig {
  /** The owner of the node's instances. Empty if there is no node. */
  readonly owner: string;
  /** Reads the files again. The node keeps its name and its address. */
  reread(): NodeConfig | null;
}

/** @throws CommandError or CatalogError */
export function readConfig({ flags }: Session, log: Log): LoadedConfig {
  const files = readConsulFiles(flags, log);
  const identity = identityOf(files);
  const settings = { ...identity, advertise: flags.string("advertise") || identity.advertise };
  let address: string | undefined;
  const host = {
    name: identity.name || hostname(),
    address: () => (address ??= chooseAddress(settings, hostAddresses(), log)),
  };
  const config = combine(flags, host, files, log);
  const reread = () => {
    const current = readConsulFiles(flags, log);
    const { node, imports } = combine(flags, host, current, log);
    if (node?.name !== config.node?.name || node?.address !== config.node?.address)
      throw invalid("restart the agent to change the name or the address of its node");
    if (!isDeepStrictEqual(identityOf(current), identity))
      log("changes to node_name, advertise_addr and bind_addr take effect after a restart");
    if (!isDeepStrictEqual(imports, config.imports))
      log("changes to imports take effect after a restart");
    return node;
  };
  const dataDir = files.findLast((file) => file.dataDir !== "")?.dataDir ?? "";
  const owner = config.node === null ? "" : installationId(config.node.name, dataDir, log);
  return { ...config, owner, reread };
}

function combine(
  flags: Session["flags"],
  host: HostDefaults,
  files: readonly ConsulFile[],
  log: Log,
): AgentConfig {
  const path = flags.string("config");
  const config =
    path === ""
      ? { node: null, imports: [] }
      : readFile(path, (bytes) => parseConfig(decodeTextFile(bytes), host));
  if (flags.list("consul-config").length + flags.list("consul-servers").length === 0) return config;
  const node = withConsulServices(config.node ?? defaultNode(host), files, log);
  return { ...config, node: { ...node, isRetained: flags.list("consul-config").length > 0 } };
}

/** As in Consul, a later file overrides an earlier one. */
function identityOf(files: readonly ConsulFile[]) {
  const last = (name: "nodeName" | "advertise" | "bind") =>
    files.findLast((file) => file[name] !== "")?.[name] ?? "";
  return { name: last("nodeName"), advertise: last("advertise"), bind: last("bind") };
}

function readConsulFiles(flags: Session["flags"], log: Log): ConsulFile[] {
  const paths = flags.list("consul-config").flatMap((path) => withPath(path, () => filesAt(path)));
  return paths.map((path) => {
    const file = readFile(path, (bytes) => parseConsulFile(path, decodeTextFile(bytes)));
    for (const warning of file.warnings) log(`${path}: ${warning}`);
    return file;
  });
}

/** Like Consul, reads the configuration files of a directory in alphabetical order. */
function filesAt(path: string): string[] {
  if (!isDirectory(path)) return [path];
  const names = readdirSync(path).filter((name) => /\.(?:json|hcl)$/.test(name));
  return names
    .sort()
    .map((name) => join(path, name))
    .filter((one) => !isDirectory(one));
}

const isDirectory = (path: string): boolean =>
  statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
