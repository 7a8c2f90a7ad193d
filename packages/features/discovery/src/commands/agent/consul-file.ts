/** Reads one configuration file of a Consul agent, in HCL or JSON. */

import { Fields, invalid, isObject } from "@kvorum/catalog";
import { isUnset } from "../../consul/model/body-fields.ts";
import { apiCheck, apiService } from "./consul-values.ts";
import { parseHcl } from "./hcl.ts";
import type { AddressSettings } from "./host-address.ts";
import type { Log } from "./retry.ts";

/** Deeper than any setting that the agent reads. */
const MAX_DEPTH = 8;
const MESH_SETTING =
  /^(?:connect|config_entries|enable_central_service_config|peering|primary_gateways|xds)$/;
const MESH_FIELD = /^(?:connect|proxy|kind)$/i;

export interface ConsulFile extends AddressSettings {
  readonly path: string;
  readonly nodeName: string;
  readonly dataDir: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** The services and checks have the format of the HTTP API. */
  readonly services: readonly unknown[];
  readonly checks: readonly unknown[];
  /** Messages about the settings that have no effect, such as `retry_join`, or were adjusted. */
  readonly warnings: readonly string[];
}

/** @throws CatalogError */
export function parseConsulFile(path: string, text: string): ConsulFile {
  // JSON is also valid in an HCL file.
  const isJson = path.endsWith(".json") || /^\s*\{/.test(text);
  const content = isJson && text.trim() !== "" ? parseJson(text) : parseHcl(text);
  if (!isObject(content)) throw invalid("the file must have fields such as service or services");
  const { services, checks, node_name, node_meta, advertise_addr, bind_addr, data_dir, ...rest } =
    readBlock(content);
  const fields = new Fields({ node_name, node_meta, advertise_addr, bind_addr, data_dir }, "");
  const mesh = Object.keys(rest).filter((name) => MESH_SETTING.test(name));
  const others = Object.keys(rest).filter((name) => !mesh.includes(name));
  const notices: string[] = [];
  const warn: Log = (line) => void notices.push(line);
  return {
    path,
    nodeName: fields.text("node_name", ""),
    dataDir: fields.text("data_dir", ""),
    advertise: fields.text("advertise_addr", ""),
    bind: fields.text("bind_addr", ""),
    metadata: fields.textMap("node_meta"),
    services: services.map((service) => readService(service, warn)),
    checks: checks.map((check) => apiCheck(check, warn)),
    warnings: [
      ...(others.length > 0 ? [`ignoring ${others.join(", ")}`] : []),
      ...mesh.map((name) => `ignoring ${name}, because Kvorum has no service mesh`),
      ...notices,
    ],
  };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw invalid(`the file is not valid JSON: ${(error as Error).message}`);
  }
}

type Block = Record<string, unknown> & Record<"services" | "checks", unknown[]>;

/** Lowercases the names, and appends `service` to `services` and `check` to `checks`. */
function readBlock(block: object): Block {
  const entries = Object.entries(block).map(
    ([name, value]) => [name.toLowerCase(), value] as const,
  );
  const all = (wanted: string): unknown[] =>
    entries.flatMap(([name, value]) => (name === wanted ? (value ?? []) : []));
  const others = entries.filter(([name]) => !/^(?:service|check)s?$/.test(name));
  return {
    ...Object.fromEntries(others.map(([name, value]) => [name, unwrap(value)])),
    services: [...all("services"), ...all("service")],
    checks: [...all("checks"), ...all("check")].map((check) => unwrap(check)),
  };
}

/** Replaces each list of blocks, which is how HCL represents an object, with that object. */
function unwrap(value: unknown, depth = 0): unknown {
  const blocks = [value].flat();
  if (blocks.length === 0) return undefined;
  if (depth === MAX_DEPTH || !blocks.every(isObject)) return value;
  const entries = blocks
    .flatMap(Object.entries)
    .map(([name, field]) => [name, unwrap(field, depth + 1)]);
  return Object.fromEntries(entries.filter(([, field]) => field !== undefined));
}

/** A service that expects a sidecar would be listed without it, so its mesh fields are an error. */
function readService(body: unknown, warn: Log): unknown {
  if (!isObject(body)) throw invalid("a service must be a block with fields such as name and port");
  const block = readBlock(body);
  const service = apiService(block);
  for (const [name, value] of Object.entries(service)) {
    if (!MESH_FIELD.test(name) || isUnset(value)) continue;
    const setting = isObject(value) ? `${name}.${Object.keys(value)[0]}` : name;
    throw invalid(
      `the service ${JSON.stringify(service["name"] ?? "")} sets ${setting}, but Kvorum has no service mesh; remove "${name}"`,
    );
  }
  // As in Consul, a nested check belongs to its service, whichever one it names.
  const checks = block.checks.map((check) =>
    isObject(check) ? apiCheck({ ...check, service_id: "" }, warn) : check,
  );
  return { ...service, checks };
}
