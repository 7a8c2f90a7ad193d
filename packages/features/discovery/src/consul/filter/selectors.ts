/** The fields that a filter may select in each kind of result. */

export type Shape =
  | "string"
  | "integer"
  | "boolean"
  | readonly [element: Shape]
  | { readonly [field: string]: Shape };

/** The field of a shape that stands for every key of a map. */
export const ANY_KEY = "*";

const strings: Shape = ["string"];
const stringMap: Shape = { [ANY_KEY]: "string" };
const addresses: Shape = { [ANY_KEY]: { Address: "string", Port: "integer" } };
const weights: Shape = { Passing: "integer", Warning: "integer" };
/** Clients use these fields of the service mesh to exclude proxies. They are always empty here. */
const proxy: Shape = { DestinationServiceName: "string", DestinationServiceID: "string" };
const connect: Shape = { Native: "boolean" };

const node = {
  ID: "string",
  Node: "string",
  Address: "string",
  Datacenter: "string",
  TaggedAddresses: stringMap,
} as const;

export const nodeShape: Shape = { ...node, Meta: stringMap };

export const serviceShape: Shape = {
  Kind: "string",
  ID: "string",
  Service: "string",
  Tags: strings,
  Address: "string",
  TaggedAddresses: addresses,
  Meta: stringMap,
  Port: "integer",
  Weights: weights,
  EnableTagOverride: "boolean",
  Proxy: proxy,
  Connect: connect,
};

export const catalogServiceShape: Shape = {
  ...node,
  NodeMeta: stringMap,
  ServiceKind: "string",
  ServiceID: "string",
  ServiceName: "string",
  ServiceTags: strings,
  ServiceAddress: "string",
  ServiceTaggedAddresses: addresses,
  ServiceMeta: stringMap,
  ServicePort: "integer",
  ServiceWeights: weights,
  ServiceEnableTagOverride: "boolean",
  ServiceProxy: proxy,
  ServiceConnect: connect,
};

export const checkShape: Shape = {
  Node: "string",
  CheckID: "string",
  Name: "string",
  Status: "string",
  Notes: "string",
  Output: "string",
  ServiceID: "string",
  ServiceName: "string",
  ServiceTags: strings,
  Type: "string",
};

export const healthShape: Shape = { Node: nodeShape, Service: serviceShape, Checks: [checkShape] };
