/**
 * A zone configured with `--dns-skydns-zone`. The name `a.example.com` maps to all keys under
 * `/skydns/com/example/a/`. If there are no such keys, it maps to the key `/skydns/com/example/a`.
 */

import { MAX_SKYDNS_ENTRIES } from "../limits.ts";
import {
  addressHex,
  addressRecord,
  addressType,
  type DnsRecord,
  nameRecord,
  normalizeName,
  srvRecord,
  txtRecord,
  withWeight,
} from "../wire/records.ts";
import { type Endpoint, EndpointRecords } from "./endpoint-records.ts";
import { parseSkydnsEntry, type SkydnsEntry } from "./skydns-entry.ts";
import { Apex, type ApexOptions, type Lookup, type RecordSets, type Zone } from "./zone.ts";

/** The maximum number of labels in a domain name. Deeper keys are ignored. */
const MAX_DEPTH = 127;

interface Encoded {
  readonly entry: SkydnsEntry;
  readonly endpoint: Endpoint | null;
  readonly txt: DnsRecord | null;
}

class TreeNode {
  readonly children = new Map<string, TreeNode>();
  value: Encoded | null = null;
  /** Built on first use, and cleared when a key at or below the node changes. */
  sets: RecordSets | null = null;
}

export class SkydnsZone implements Zone {
  readonly apex: Apex;
  /** The key of the apex. All other keys of the zone start with this key followed by a slash. */
  readonly path: string;
  /** False until all keys have been read once. */
  isLoaded = false;
  readonly #root = new TreeNode();

  constructor(options: Omit<ApexOptions, "nameServer">) {
    this.apex = new Apex({ ...options, nameServer: "ns.dns" });
    this.path = `/skydns/${this.apex.labels.toReversed().join("/")}`;
  }

  /** Returns the key's path segments below the apex, or null if the key is not part of the zone. */
  segmentsOf(key: string): string[] | null {
    if (key !== this.path && !key.startsWith(`${this.path}/`)) return null;
    const segments = key.slice(this.path.length).split("/").slice(1);
    return segments.length > MAX_DEPTH ? null : segments;
  }

  /**
   * Sets a key, or deletes it if `value` is null.
   * @throws Error if the value is invalid. The key is deleted in that case.
   */
  set(key: string, value: string | null): void {
    const segments = this.segmentsOf(key);
    if (segments === null) return;
    let encoded: Encoded | null = null;
    try {
      const name = [...segments.toReversed(), this.apex.name].join(".");
      if (value !== null) encoded = encode(parseSkydnsEntry(value), name);
    } finally {
      store(this.#root, segments, encoded);
    }
  }

  lookup(labels: readonly string[]): Lookup {
    if (!this.isLoaded) return "SERVFAIL";
    const node = labels.reduceRight<TreeNode | undefined>(
      (at, label) => at?.children.get(label),
      this.#root,
    );
    if (node === undefined) {
      if (labels.length === 2 && labels[0] === "ns" && labels[1] === "dns")
        return this.apex.nameServer;
      return labels.length === 1 && labels[0] === "dns" ? new Map() : "NXDOMAIN";
    }
    node.sets ??= recordSetsOf(node, [...labels, this.apex.name].join("."));
    const { sets } = node;
    if (labels.length > 0) return sets;
    return {
      get: (type) => (type === "CNAME" ? undefined : (this.apex.get(type) ?? sets.get(type))),
    };
  }
}

/** Also removes the nodes that become empty, so that their names yield NXDOMAIN. */
function store(node: TreeNode, [segment, ...rest]: readonly string[], value: Encoded | null): void {
  node.sets = null;
  if (segment === undefined) {
    node.value = value;
    return;
  }
  const child = node.children.get(segment) ?? new TreeNode();
  store(child, rest, value);
  if (child.value === null && child.children.size === 0) node.children.delete(segment);
  else node.children.set(segment, child);
}

/**
 * @param keyName - the domain name of the entry's key. It is used as the SRV target if the host is
 *   an IP address.
 */
function encode(entry: SkydnsEntry, keyName: string): Encoded {
  const { host, port, priority, text, ttl, weight } = entry;
  const txt = text === "" ? null : txtRecord(text, ttl);
  if (host === "") return { entry, txt, endpoint: null };
  const hostType = addressType(host) ?? "CNAME";
  const target = normalizeName(hostType === "CNAME" ? host : keyName);
  if (hostType === "CNAME" && target === null)
    throw new Error("host must be an IP address or a domain name");
  const glue = hostType === "CNAME" ? null : addressRecord(host, ttl);
  const endpoint: Endpoint = {
    hostKey: glue === null ? `${target}.` : addressHex(glue),
    hostType,
    hostRecord: glue ?? nameRecord("CNAME", target!, ttl),
    port,
    srv: target === null ? null : srvRecord({ priority, weight, port, target }, ttl, glue),
  };
  return { entry, txt, endpoint };
}

function recordSetsOf(node: TreeNode, name: string): RecordSets {
  const values =
    node.children.size === 0 && node.value !== null ? [node.value] : valuesBelow(node, []);
  const hosts = values.filter(({ endpoint }) => endpoint !== null);
  const totals = new Map<number, number>();
  for (const { entry } of hosts)
    totals.set(entry.priority, (totals.get(entry.priority) ?? 0) + entry.weight);
  const endpoints = hosts.map(({ entry, endpoint }): Endpoint => {
    // CoreDNS reports each weight as a percentage of the total weight at that priority.
    const percent = Math.max(1, Math.floor((100 * entry.weight) / totals.get(entry.priority)!));
    return { ...endpoint!, srv: endpoint!.srv && withWeight(endpoint!.srv, percent) };
  });
  const records = new EndpointRecords(endpoints);
  const texts = new Map(
    values.flatMap(({ entry, txt }) => (txt === null ? [] : [[entry.text, txt] as const])),
  );
  const txt = [...texts.values()];
  const own = node.value?.endpoint;
  const isPointer = name.endsWith(".arpa") && own?.hostType === "CNAME";
  const ptr = isPointer
    ? [nameRecord("PTR", own.hostRecord.target!.name, node.value!.entry.ttl)]
    : [];
  return { get: (type) => (type === "TXT" ? txt : type === "PTR" ? ptr : records.get(type)) };
}

function valuesBelow(node: TreeNode, found: Encoded[]): Encoded[] {
  for (const child of node.children.values()) {
    if (found.length >= MAX_SKYDNS_ENTRIES) break;
    if (child.value !== null) found.push(child.value);
    valuesBelow(child, found);
  }
  return found;
}
