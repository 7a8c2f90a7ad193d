/** The key layout of the catalog. */

import { MAX_KEY_LENGTH } from "./limits.ts";

export const DEFAULT_LISTING_PREFIX = "services/";
export const DEFAULT_DATACENTER = "dc1";

/** Everything except the local listings is stored under this prefix. */
export const CATALOG_ROOT = "kvorum/catalog/";
export const SERVICES_PREFIX = `${CATALOG_ROOT}services/`;
export const NODES_PREFIX = `${CATALOG_ROOT}nodes/`;
export const CHECKERS_PREFIX = `${CATALOG_ROOT}checkers/`;
export const IMPORTS_PREFIX = `${CATALOG_ROOT}imports/`;
/**
 * Members write this key when query results may have changed without a write, as after a change of
 * permissions. Its revision is a lower bound for the indexes of Consul's blocking queries.
 */
export const INDEX_FLOOR_KEY = `${CATALOG_ROOT}index-floor`;

/** The credentials of checks. They are outside the root, so that it can be granted to any reader. */
export const SECRETS_PREFIX = "kvorum/catalog-secrets/";

/**
 * The reserved service name of the instance that holds the registered checks of a node. Its ID is
 * the node's name, its keys are stored with the node's, and it has no listing. It is not a valid
 * name for any other service.
 */
export const NODE_CHECKS = "/node";

/** Where a cluster keeps its listings. */
export interface CatalogLayout {
  /** The prefix that listings are written to. */
  readonly prefix: string;
  /** Additional read-only prefixes that hold the listings of other frameworks. */
  readonly readPrefixes: readonly string[];
  readonly datacenter: string;
}

export const DEFAULT_LAYOUT: CatalogLayout = {
  prefix: DEFAULT_LISTING_PREFIX,
  readPrefixes: [],
  datacenter: DEFAULT_DATACENTER,
};

export interface InstanceName {
  readonly service: string;
  readonly id: string;
}

export function listingKey(prefix: string, { service, id }: InstanceName): string {
  return `${prefix}${service}/${id}`;
}

export function servicePrefix(service: string): string {
  return `${SERVICES_PREFIX}${service}/`;
}

/** The key prefix of an instance's definition, health and heartbeats. */
export function instancePrefix({ service, id }: InstanceName): string {
  return service === NODE_CHECKS ? `${nodeKey(id)}/checks/` : `${servicePrefix(service)}${id}/`;
}

export function secretsPrefix(service: string): string {
  return `${SECRETS_PREFIX}${service}/`;
}

export function secretsKey({ service, id }: InstanceName): string {
  return secretsPrefix(service) + id;
}

export function definitionKey(name: InstanceName): string {
  return `${instancePrefix(name)}definition`;
}

export function healthKey(name: InstanceName): string {
  return `${instancePrefix(name)}health`;
}

/** The copy of a leased instance's drain; see `SavedDrain`. Views ignore this key. */
export function savedDrainKey(name: InstanceName): string {
  return `${instancePrefix(name)}drain`;
}

export function beatKey(name: InstanceName, check: string): string {
  return `${instancePrefix(name)}beat/${check}`;
}

/** Percent-encodes the characters that separate the parts of a key or of an instance ID. */
export function escapeName(name: string): string {
  return name.replace(/[%/@]/g, encodeURIComponent);
}

export function unescapeName(escaped: string): string {
  return escaped.replace(/%(?:25|2F|40)/g, decodeURIComponent);
}

/**
 * A name with a slash is escaped, and follows an empty segment. It therefore cannot collide with a
 * name that contains `%2F`, and releases up to 0.10.0 ignore its keys.
 */
export function nodeKey(node: string): string {
  return NODES_PREFIX + (node.includes("/") ? `/${escapeName(node)}` : node);
}

/**
 * The drain key is separate from the node's key, so that a node stays drained while its agent
 * restarts.
 */
export function nodeDrainKey(node: string): string {
  return `${nodeKey(node)}/drain`;
}

/** The copy of a node's record that outlives its agent's lease. */
export function retainedNodeKey(node: string): string {
  return `${nodeKey(node)}/retained`;
}

/** The copy of a definition that outlives its agent's lease. */
export function retainedInstanceKey(name: InstanceName): string {
  return `${instancePrefix(name)}retained`;
}

export function checkerKey(checker: string): string {
  return CHECKERS_PREFIX + checker;
}

/**
 * Returns the key that records an imported data center. It has no lease, so the data center remains
 * known after its copied listings have expired.
 */
export function importKey(datacenter: string): string {
  return IMPORTS_PREFIX + datacenter;
}

/**
 * Returns the key that marks an import as complete. It is written once all listings have been
 * copied, and is attached to the same lease as the copies.
 */
export function importLiveKey(datacenter: string): string {
  return `${importKey(datacenter)}/live`;
}

export function importLockName(datacenter: string): string {
  return `${importKey(datacenter)}/lock`;
}

export function remotePrefix(datacenter: string): string {
  return `${CATALOG_ROOT}remote/${datacenter}/`;
}

export type ParsedKey =
  | ({ readonly kind: "listing"; readonly isReadOnly: boolean } & InstanceName)
  | ({ readonly kind: "remote"; readonly datacenter: string } & InstanceName)
  | ({ readonly kind: "definition" | "health" | "retained" } & InstanceName)
  | ({ readonly kind: "beat"; readonly check: string } & InstanceName)
  | {
      readonly kind: "node" | "nodeDrain" | "retainedNode" | "checker" | "import" | "importLive";
      readonly name: string;
    };

/**
 * Returns null for a key that is not part of the catalog. The ID of a listing may contain slashes,
 * because `ServiceRegistry` lists the instances of `api/v2` under `api` as well.
 */
export function parseKey(layout: CatalogLayout, key: string): ParsedKey | null {
  if (key.length > MAX_KEY_LENGTH) return null;
  if (key.startsWith(CATALOG_ROOT)) return parseRootKey(key.slice(CATALOG_ROOT.length));
  const prefix = [layout.prefix, ...layout.readPrefixes].find((one) => key.startsWith(one));
  const name = prefix === undefined ? null : parseInstanceName(key.slice(prefix.length));
  return name && { kind: "listing", isReadOnly: prefix !== layout.prefix, ...name };
}

function parseInstanceName(path: string): InstanceName | null {
  const slash = path.indexOf("/");
  if (slash <= 0 || slash === path.length - 1) return null;
  return { service: path.slice(0, slash), id: path.slice(slash + 1) };
}

function parseInstanceKey(name: InstanceName, [kind, ...check]: string[]): ParsedKey | null {
  if (kind === "beat") return { kind, ...name, check: check.join("/") };
  const isKnown =
    (kind === "definition" || kind === "health" || kind === "retained") && check.length === 0;
  return isKnown ? { kind, ...name } : null;
}

/** Splits a path below the root, and restores a node name that `nodeKey` has escaped. */
function segmentsOf(path: string): string[] {
  if (!path.startsWith("nodes//")) return path.split("/");
  const [escaped = "", ...rest] = path.split("/").slice(2);
  const name = unescapeName(escaped);
  // Any other spelling would be a second key for the same node.
  return name.includes("/") && escapeName(name) === escaped ? ["nodes", name, ...rest] : [];
}

function parseRootKey(path: string): ParsedKey | null {
  const [folder, name = "", ...rest] = segmentsOf(path);
  if (name === "") return null;
  const suffix = rest.length === 0 ? null : rest.join("/");
  if (folder === "services") {
    const [id = "", ...path] = rest;
    return id === "" ? null : parseInstanceKey({ service: name, id }, path);
  }
  if (folder === "nodes" && rest[0] === "checks")
    return parseInstanceKey({ service: NODE_CHECKS, id: name }, rest.slice(1));
  if (folder === "remote") {
    const instance = parseInstanceName(suffix ?? "");
    return instance && { kind: "remote", datacenter: name, ...instance };
  }
  if (folder === "nodes" && suffix === null) return { kind: "node", name };
  if (folder === "nodes" && suffix === "drain") return { kind: "nodeDrain", name };
  if (folder === "nodes" && suffix === "retained") return { kind: "retainedNode", name };
  if (folder === "imports" && suffix === null) return { kind: "import", name };
  if (folder === "imports" && suffix === "live") return { kind: "importLive", name };
  return folder === "checkers" && suffix === null ? { kind: "checker", name } : null;
}

/** Returns the reason why the layout is invalid, or null if it is valid. */
export function layoutProblem({ prefix, readPrefixes, datacenter }: CatalogLayout): string | null {
  const prefixes = [prefix, ...readPrefixes];
  for (const [at, one] of prefixes.entries()) {
    if (!one.endsWith("/")) return `the prefix "${one}" must end with a slash`;
    const other = [CATALOG_ROOT, ...prefixes.slice(0, at)].find(
      (earlier) => earlier.startsWith(one) || one.startsWith(earlier),
    );
    if (other !== undefined) return `the prefix "${one}" overlaps "${other}"`;
  }
  return datacenterProblem(datacenter);
}

export function datacenterProblem(name: string): string | null {
  if (/^[a-z\d](?:[a-z\d_-]{0,61}[a-z\d])?$/.test(name)) return null;
  return `the data center name "${name}" must be a lowercase DNS label, such as dc1`;
}
