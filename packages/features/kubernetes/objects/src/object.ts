/** Turns a stored value into the object that `kubectl get` shows. */

import { decodeMessage, parseJson } from "./decode.ts";
import { KUBERNETES_VERSION, kinds, OBJECT_META } from "./gen/schemas.ts";
import { isObject, type JsonObject } from "./schema.ts";
import { openEnvelope, textOf } from "./wire.ts";

const MASK = "<masked>";

export interface DecodeOptions {
  /** The revision of the key's last change, which the API server reports as `resourceVersion`. */
  readonly revision?: number | undefined;
  /** Keeps `metadata.managedFields`, which kubectl hides by default. */
  readonly showsManagedFields?: boolean;
}

export interface DecodedObject {
  readonly object: JsonObject;
  /** Describes what is missing from `object`. Null if it is complete. */
  readonly warning: string | null;
}

/** @throws Error if the value is encrypted, malformed, or not a Kubernetes object. */
export function decodeObject(value: Uint8Array, options: DecodeOptions = {}): DecodedObject {
  const decoded = fromProtobuf(value) ?? fromJson(textOf(value));
  const { metadata } = decoded.object;
  if (isObject(metadata)) {
    if (options.revision !== undefined) metadata["resourceVersion"] = String(options.revision);
    if (options.showsManagedFields !== true) delete metadata["managedFields"];
  }
  return decoded;
}

function fromProtobuf(value: Uint8Array): DecodedObject | null {
  const envelope = openEnvelope(value);
  if (envelope === null) return null;
  const { apiVersion, kind, body } = envelope;
  const type = kinds[`${apiVersion} ${kind}`];
  const unknown = `not in the schemas of Kubernetes ${KUBERNETES_VERSION}`;
  let warning: string | null = null;
  const onUnknown = () => {
    warning = `Some fields are not shown, because they are ${unknown}.`;
  };
  if (type === undefined) {
    const metadata = decodeMessage(body.message(1), OBJECT_META, onUnknown);
    warning = `Only the metadata is shown, because this kind is ${unknown}.`;
    return { object: { apiVersion, kind, metadata }, warning };
  }
  const object = { apiVersion, kind, ...decodeMessage(body, type, onUnknown) };
  return { object, warning };
}

function fromJson(text: string): DecodedObject {
  const provider = /^k8s:enc:(\w+):/.exec(text)?.[1];
  if (provider !== undefined) throw new Error(`the API server has encrypted it with ${provider}`);
  const object = text.startsWith("{") ? parseJson(text) : null;
  if (
    !isObject(object) ||
    typeof object["apiVersion"] !== "string" ||
    typeof object["kind"] !== "string"
  )
    throw new Error("it is not a Kubernetes object");
  return { object, warning: null };
}

/**
 * Replaces the data of a Secret, and its annotations, into which tools such as kubectl copy the data.
 * Returns any other object unchanged.
 */
export function maskSecret(object: JsonObject): JsonObject {
  if (object["kind"] !== "Secret") return object;
  const masked = (parent: JsonObject, ...names: string[]): JsonObject => {
    const copy = { ...parent };
    for (const name of names) {
      const map = parent[name];
      if (isObject(map))
        copy[name] = Object.fromEntries(Object.keys(map).map((key) => [key, MASK]));
    }
    return copy;
  };
  const { metadata } = object;
  return {
    ...masked(object, "data", "stringData"),
    ...(isObject(metadata) && { metadata: masked(metadata, "annotations") }),
  };
}
