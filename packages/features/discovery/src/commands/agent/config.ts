/** The agent's configuration file. It is the only source of commands, paths and probe targets. */

import { createRequire } from "node:module";
import { parseDuration } from "@kvorum/base";
import {
  type AgentCheck,
  CatalogError,
  checkAddress,
  checkName,
  checkNodeName,
  checkText,
  type Definition,
  datacenterProblem,
  escapeName,
  Fields,
  formatAddress,
  type InstanceName,
  invalid,
  isObject,
  isProbedCheck,
  MAX_CHECKS,
  type NetworkCheck,
  parseCheck,
  parseDefinition,
  redact,
  rejectWildcard,
} from "@kvorum/catalog";
import type * as yaml from "yaml";

export const MAX_SERVICES = 100;
const MAX_IMPORTS = 32;
const MAX_LIST_ITEMS = 256;
const DEFAULT_IMPORT_TTL_MS = 600_000;

export interface CommandCheck extends AgentCheck {
  readonly type: "command";
  /** The executable and its arguments, or a shell command. */
  readonly command: readonly string[] | string;
}

export interface UsageCheck extends AgentCheck {
  readonly type: "memory" | "disk" | "inodes";
  readonly path: string;
  /** Percentages. */
  readonly warning: number;
  readonly critical: number;
}

export type LocalCheck = NetworkCheck | CommandCheck | UsageCheck;

export interface ServiceConfig extends InstanceName {
  /**
   * The part of the configuration that is stored in the cluster. It contains no commands, paths or
   * credentials.
   */
  readonly definition: Definition;
  /** The checks that are probed, by ID. */
  readonly checks: ReadonlyMap<string, LocalCheck>;
}

export interface NodeConfig {
  readonly name: string;
  readonly address: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly checks: readonly LocalCheck[];
  readonly services: readonly ServiceConfig[];
  /** Whether the host stays in the catalog as failed if the agent crashes. */
  readonly isRetained?: boolean;
}

export interface ImportConfig {
  readonly datacenter: string;
  readonly endpoints: readonly string[];
  readonly ttlSeconds: number;
  /** This setting and the following ones are empty if they are not set. */
  readonly prefix: string;
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
  readonly user: string;
  readonly passwordFile: string;
}

export interface AgentConfig {
  /** Null if the file has only imports. */
  readonly node: NodeConfig | null;
  readonly imports: readonly ImportConfig[];
}

export interface HostDefaults {
  readonly name: string;
  /** Called only if the file has no address. @throws CatalogError */
  address(): string;
}

/** @throws CatalogError, whose message names the line or the field. */
export function parseConfig(text: string, host: HostDefaults): AgentConfig {
  const content = parseYaml(text);
  if (!isObject(content)) throw invalid("the file must have fields such as node and services");
  const fields = new Fields(content, "");
  const imports = fields.list("imports", MAX_IMPORTS, readImport);
  const hasNode = Object.keys(content).some((name) => name !== "imports");
  return { node: hasNode ? readNode(fields, host) : null, imports };
}

/** The node of an agent whose file does not describe one. @throws CatalogError */
export const defaultNode = (host: HostDefaults): NodeConfig => readNode(new Fields({}, ""), host);

function parseYaml(text: string): unknown {
  const { parse } = createRequire(import.meta.url)("yaml") as typeof yaml;
  try {
    return parse(text, { logLevel: "error", merge: true });
  } catch (error) {
    throw invalid((error as Error).message.split("\n")[0]!.replace(/:$/, ""));
  }
}

function readNode(fields: Fields, host: HostDefaults): NodeConfig {
  const name = checkNodeName("node", fields.text("node", host.name));
  const metadata = fields.textMap("metadata");
  const given = fields.text("address", "");
  const checks = fields.list("checks", MAX_CHECKS, (item, path) => ({ item, path }));
  const entries = fields.list("services", MAX_SERVICES, (item, path) => ({ item, path }));
  fields.rejectUnknown();
  const { host: address, port } = checkAddress("address", given || host.address());
  if (port !== 0) throw invalid("address is that of the host, and must not have a port");
  rejectWildcard("address", address);
  const services = entries.map(({ item, path }) => readService(item, path, { name, address }));
  const paths = services.map(({ service, id }) => `${service}/${id}`);
  const repeated = paths.find((path, at) => paths.indexOf(path) !== at);
  if (repeated !== undefined) throw invalid(`${repeated} appears twice; give each instance an id`);
  const context = { address, ids: new Set<string>() };
  return {
    name,
    address,
    metadata,
    checks: checks.map(({ item, path }) => {
      const { local } = readCheck(item, path, context);
      if (local === null) throw invalid(`${path}: only a service can have a TTL or static check`);
      return local;
    }),
    services,
  };
}

function readService(item: unknown, path: string, node: { name: string; address: string }) {
  const fields = new Fields(item, path);
  const service = checkName(`${path}.name`, fields.text("name"));
  const defaultId = node.name.includes("/") ? escapeName(node.name) : node.name;
  const id = checkName(`${path}.id`, fields.text("id", defaultId));
  const given = checkAddress(`${path}.address`, fields.text("address", node.address));
  const port = fields.integer("port", 1, 65_535, given.port || undefined);
  const address = formatAddress({ host: given.host, port });
  const context = { address, ids: new Set<string>() };
  const checks = fields.list("checks", MAX_CHECKS, (one, at) => readCheck(one, at, context));
  const [tags, weight, metadata] = ["tags", "weight", "metadata"].map((name) => fields.get(name));
  fields.rejectUnknown();
  const input = {
    address,
    tags,
    weight,
    metadata,
    node: node.name,
    checks: checks.map((one) => one.stored),
  };
  try {
    const probed = checks.flatMap(({ local }) =>
      local === null ? [] : [[local.id, local] as const],
    );
    return { service, id, definition: parseDefinition(input, true), checks: new Map(probed) };
  } catch (error) {
    throw error instanceof CatalogError ? invalid(`${path}.${error.message}`) : error;
  }
}

/**
 * Parses a check from the configuration file. Unlike the stored format, the file uses duration
 * strings such as `interval: 5s`, and has settings that are never stored in the cluster.
 */
function readCheck(item: unknown, path: string, context: { address: string; ids: Set<string> }) {
  const fields = new Fields(item, path);
  const type = fields.get("type");
  const settings = type === "command" ? readCommand(fields) : readUsage(type, fields);
  const rest = { ...(item as Record<string, unknown>) };
  for (const name of Object.keys(settings)) delete rest[name];
  for (const [name, stored, unitMs] of DURATIONS) {
    if (rest[name] === undefined) continue;
    rest[stored] = Math.ceil(readDuration(fields, name) / unitMs);
    delete rest[name];
  }
  const check = parseCheck(rest, path, { ...context, isStrict: true });
  return {
    stored: redact(check),
    local: isProbedCheck(check) ? ({ ...check, ...settings } as LocalCheck) : null,
  };
}

const DURATIONS = [
  ["interval", "intervalMs", 1],
  ["timeout", "timeoutMs", 1],
  ["ttl", "ttlSeconds", 1000],
] as const;

function readCommand(fields: Fields): Pick<CommandCheck, "command"> {
  const command = Array.isArray(fields.get("command"))
    ? fields.list("command", MAX_LIST_ITEMS, (word, path) => checkText(path, word))
    : fields.text("command");
  if (!command[0]) throw fields.error("command", "must not be empty");
  return { command };
}

function readUsage(type: unknown, fields: Fields): object {
  if (type !== "memory" && type !== "disk" && type !== "inodes") return {};
  const critical = fields.integer("critical", 1, 100, 95);
  const warning = fields.integer("warning", 0, critical, Math.min(85, critical));
  return type === "memory"
    ? { warning, critical }
    : { warning, critical, path: fields.text("path", "/") };
}

function readDuration(fields: Fields, name: string): number {
  const value = fields.get(name);
  try {
    return Number(parseDuration(typeof value === "string" ? value : "")) / 1e6;
  } catch {
    throw fields.error(name, "must be a duration with a unit, such as 500ms, 5s or 2m");
  }
}

function readImport(item: unknown, path: string): ImportConfig {
  const fields = new Fields(item, path);
  const datacenter = fields.text("datacenter");
  const problem = datacenterProblem(datacenter);
  if (problem !== null) throw invalid(problem);
  const endpoints = fields.list("endpoints", MAX_LIST_ITEMS, (one, at) => checkText(at, one));
  if (endpoints.length === 0) throw fields.error("endpoints", "is required");
  const ttlMs =
    fields.get("ttl") === undefined ? DEFAULT_IMPORT_TTL_MS : readDuration(fields, "ttl");
  if (ttlMs < 2000) throw fields.error("ttl", "must be at least 2s");
  const config = {
    datacenter,
    endpoints,
    ttlSeconds: Math.ceil(ttlMs / 1000),
    prefix: fields.text("prefix", ""),
    cacert: fields.text("cacert", ""),
    cert: fields.text("cert", ""),
    key: fields.text("key", ""),
    user: fields.text("user", ""),
    passwordFile: fields.text("passwordFile", ""),
  };
  fields.rejectUnknown();
  for (const [a, b] of [
    ["cert", "key"],
    ["user", "passwordFile"],
  ] as const)
    if ((config[a] === "") !== (config[b] === "")) throw invalid(`${path}: set both ${a} and ${b}`);
  return config;
}

/**
 * Parses the values of `--import`. The flag parser splits values at commas, so a bare URL belongs
 * to the preceding import.
 */
export function parseImportFlag(values: readonly string[]): ImportConfig[] {
  const imports: { datacenter: string; endpoints: string[] }[] = [];
  for (const value of values) {
    const [, datacenter, url = value] = /^([^=:/]*)=(.+)$/.exec(value) ?? [];
    if (datacenter !== undefined) imports.push({ datacenter, endpoints: [] });
    else if (imports.length === 0) throw invalid(`--import must be NAME=URL, not "${value}"`);
    imports.at(-1)!.endpoints.push(url);
  }
  return imports.map((one) => readImport(one, "--import"));
}
