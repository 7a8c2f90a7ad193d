/**
 * Reads the type and metadata of the objects that a Kubernetes API server stores. Built-in types
 * are stored as the prefix "k8s\0" followed by protobuf, and custom resources are stored as JSON.
 * The field numbers come from k8s.io/apimachinery (ObjectMeta) and k8s.io/api
 * (Secret, ConfigMap).
 */

import { type Message, openEnvelope } from "@kvorum/kubernetes-objects/wire";
import { fromBase64, fromBytes, toBytes } from "./bytes.ts";

export type Pairs = readonly (readonly [name: string, value: string])[];

export interface KubernetesObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  readonly createdAt: string;
  readonly labels: Pairs;
  readonly annotations: Pairs;
  /** The contents of a Secret or a ConfigMap. */
  readonly data: Pairs;
}

export const KUBERNETES_PREFIX = "/registry/";

/** The provider, such as `aescbc`, if the API server has encrypted the value. */
export const encryptionProvider = (value: string): string | undefined =>
  /^k8s:enc:(\w+):/.exec(value)?.[1];

/** Whether an API server manages the value. A copy of an object under another key does not qualify. */
export function isKubernetesValue(key: string, value: string): boolean {
  if (value.startsWith("k8s\0") || encryptionProvider(value) !== undefined) return true;
  const object = parseKubernetes(key, value);
  // With another --etcd-prefix, the key is still an absolute path that ends with the object's name.
  const isObjectPath = key.startsWith("/") && key.endsWith(`/${object?.name}`);
  return object !== null && (key.startsWith(KUBERNETES_PREFIX) || isObjectPath);
}

/** Returns null if the value is not a readable Kubernetes object. */
export function parseKubernetes(key: string, value: string): KubernetesObject | null {
  try {
    if (value.startsWith("k8s\0")) return fromProtobuf(toBytes(value));
    return value.startsWith("{") && value.includes('"apiVersion"') ? fromJson(key, value) : null;
  } catch {
    // A value that only resembles a Kubernetes object is displayed as an ordinary value.
    return null;
  }
}

function fromJson(key: string, json: string): KubernetesObject | null {
  const { apiVersion, kind, metadata, data } = JSON.parse(json);
  // A manifest that a user stored directly has no UID, unlike an object that the API server stored.
  const isStored = key.startsWith(KUBERNETES_PREFIX) || metadata.uid !== undefined;
  if (typeof apiVersion !== "string" || typeof kind !== "string" || !isStored) return null;
  const pairs = (object?: object): Pairs =>
    Object.entries(object ?? {}).map(([name, value]) => [name, String(value)]);
  const contents = hasData(apiVersion, kind) ? pairs(data) : [];
  return {
    apiVersion,
    kind,
    name: String(metadata.name ?? ""),
    namespace: String(metadata.namespace ?? ""),
    uid: String(metadata.uid ?? ""),
    createdAt: String(metadata.creationTimestamp ?? ""),
    labels: pairs(metadata.labels),
    annotations: pairs(metadata.annotations),
    data: kind === "Secret" ? contents.map(([name, value]) => [name, fromBase64(value)]) : contents,
  };
}

const hasData = (apiVersion: string, kind: string): boolean =>
  apiVersion === "v1" && (kind === "Secret" || kind === "ConfigMap");

function fromProtobuf(bytes: Uint8Array): KubernetesObject {
  const { apiVersion, kind, body } = openEnvelope(bytes)!;
  const metadata = body.message(1);
  const seconds = Number(metadata.message(8).integer(1));
  const pairs = (entries: readonly Message[]): Pairs =>
    entries.map((entry) => [entry.text(1), fromBytes(entry.bytes(2))]);
  return {
    apiVersion,
    kind,
    name: metadata.text(1),
    namespace: metadata.text(3),
    uid: metadata.text(5),
    createdAt: seconds ? new Date(1000 * seconds).toISOString().replace(".000", "") : "",
    labels: pairs(metadata.entries(11)),
    annotations: pairs(metadata.entries(12)),
    data: hasData(apiVersion, kind) ? pairs(body.entries(2)) : [],
  };
}
