/** The value that clients read to find an instance. It exists only while the instance should get traffic. */

import { formatAddress, type HostPort, parseAddress } from "./address.ts";
import { invalid, isObject } from "./fields.ts";
import { MAX_WEIGHT } from "./limits.ts";

export interface Listing extends HostPort {
  readonly weight: number;
  readonly tags: readonly string[];
  readonly metadata: Readonly<Record<string, string>>;
  /** Empty if the instance names no node. */
  readonly node: string;
}

/**
 * Encodes a listing with the fields that each consumer expects: `address` for `ServiceRegistry`,
 * `Addr` for etcd's gRPC resolver, and `host` and `port` for CoreDNS.
 */
export function encodeListing(listing: Listing): string {
  const { host, port, weight, tags, metadata, node } = listing;
  const address = formatAddress(listing);
  const value = { address, Addr: address, host, port, weight, tags, metadata };
  return JSON.stringify(node === "" ? value : { ...value, node });
}

/**
 * Parses a listing written by Kvorum, etcd's gRPC resolver, SkyDNS, go-zero, Kratos or go-micro.
 * Optional fields of the wrong type are ignored, because other writers may use the same names.
 *
 * @throws if the value has no usable address.
 */
export function decodeListing(text: string): Listing {
  const value: unknown = text.trimStart().startsWith("{") ? JSON.parse(text) : { address: text };
  const fields = isObject(value) ? value : {};
  const microNode = first(fields["nodes"]);
  const source = isObject(microNode) ? microNode : fields;
  const address = addressOf(source);
  if (address === null) throw invalid("the value has no address");
  const { weight, tags, node } = fields;
  const metadata = source["metadata"] ?? source["Metadata"];
  return {
    ...address,
    weight: isUint16(weight) ? weight : 1,
    tags: Array.isArray(tags) ? tags.filter((tag) => typeof tag === "string") : [],
    metadata: Object.fromEntries(
      Object.entries(isObject(metadata) ? metadata : {}).filter(
        (entry): entry is [string, string] => typeof entry[1] === "string",
      ),
    ),
    node: typeof node === "string" ? node : "",
  };
}

function addressOf(fields: Readonly<Record<string, unknown>>): HostPort | null {
  const text = fields["address"] ?? fields["Addr"] ?? first(fields["endpoints"]) ?? fields["host"];
  if (typeof text !== "string") return null;
  // Kratos stores URLs, such as grpc://10.0.0.7:9000?isSecure=false.
  const address = parseAddress(/^[a-z][a-z\d+.-]*:\/\/([^/?#]*)/i.exec(text)?.[1] ?? text.trim());
  const { port } = fields;
  return address?.port === 0 && isUint16(port) ? { host: address.host, port } : address;
}

function first(value: unknown): unknown {
  return Array.isArray(value) ? value[0] : undefined;
}

function isUint16(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= MAX_WEIGHT;
}
