/**
 * The value of a key under `remote/`. It has the fields of a listing if the instance is listed, and
 * a `state` field with everything else that lookups return. Earlier releases read only the former.
 */

import { utf8ToBytes } from "@kvorum/base";
import {
  decodeDefinition,
  encodeDefinition,
  NewerDefinitionError,
  readDrain,
} from "../model/definition.ts";
import { isObject } from "../model/fields.ts";
import { MAX_VALUE_BYTES } from "../model/limits.ts";
import { decodeListing, encodeListing } from "../model/listing.ts";
import { decodeHealth, decodeNode } from "../model/records.ts";
import { redact } from "../model/secrets.ts";
import {
  type Instance,
  type InstanceKeys,
  NO_KEYS,
  type NodeFacts,
  type Stored,
} from "./instance.ts";

/** Returns null if there is nothing to copy. */
export function encodeImported(instance: Instance, { node, nodeDrain }: NodeFacts): string | null {
  const { definition, checks, keys } = instance;
  const listing = instance.isListed ? encodeListing(instance) : null;
  if (definition === null && node === null && nodeDrain === null) return listing;
  const state = {
    definition:
      definition &&
      JSON.parse(encodeDefinition({ ...definition, checks: definition.checks.map(redact) })),
    health: { checks, heldUntilMs: keys.health?.value.heldUntilMs },
    node,
    nodeDrain,
  };
  const value = JSON.stringify({ ...JSON.parse(listing ?? "{}"), state });
  return utf8ToBytes(value).length > MAX_VALUE_BYTES ? listing : value;
}

/** @throws if the value is invalid. */
export function decodeImported(stored: Stored<string>): InstanceKeys {
  const text = stored.value;
  const { address, state } = text.startsWith("{")
    ? JSON.parse(text)
    : { address: text, state: null };
  const listingOnly = () => ({
    ...NO_KEYS,
    listing: { ...stored, value: decodeListing(text), text },
  });
  if (!isObject(state)) return listingOnly();
  const field = <Value>(name: string, decode: (json: string) => Value): Value | null =>
    state[name] == null ? null : decode(JSON.stringify(state[name]));
  try {
    const definition = field("definition", decodeDefinition);
    const health = field("health", decodeHealth);
    return {
      ...(address === undefined ? NO_KEYS : listingOnly()),
      definition: definition && { ...stored, value: definition },
      health: health && { ...stored, value: health },
      beats: new Map(health?.checks.map((status) => [status.id, status])),
      importedNode: {
        node: field("node", decodeNode),
        nodeDrain: field("nodeDrain", (json) => readDrain(JSON.parse(json))),
      },
    };
  } catch (error) {
    if (error instanceof NewerDefinitionError) return listingOnly();
    throw error;
  }
}
