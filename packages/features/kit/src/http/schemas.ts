/** The JSON schemas that several routes share, and helpers to write them. */

import { duration, boolean as flag, type JsonSchema, LEASE_ID_SCHEMA } from "./parameters.ts";

export const string: JsonSchema = { type: "string" };
export const integer: JsonSchema = { type: "integer", minimum: 0 };
export const boolean: JsonSchema = { type: "boolean" };
export const base64: JsonSchema = { type: "string", contentEncoding: "base64" };

export const array = (items: JsonSchema): JsonSchema => ({ type: "array", items });
export const nullable = (schema: JsonSchema): JsonSchema => ({ anyOf: [schema, { type: "null" }] });
export const ref = (name: string): JsonSchema => ({ $ref: `#/components/schemas/${name}` });

type Properties = { readonly [name: string]: JsonSchema };

export function object(required: Properties, optional: Properties = {}): JsonSchema {
  return {
    type: "object",
    required: Object.keys(required),
    properties: { ...required, ...optional },
  };
}

/** An object in a request, where unknown fields are errors. */
export function strictObject(required: Properties, optional: Properties = {}): JsonSchema {
  return { ...object(required, optional), additionalProperties: false };
}

/**
 * The two variants of a field that holds bytes: a text field, and a field with the suffix `Base64`.
 */
export const bytes = (name: string): Properties => ({ [name]: string, [`${name}Base64`]: base64 });
export const bytesList = (name: string): Properties => ({
  [name]: array(string),
  [`${name}Base64`]: array(base64),
});

export const lease = nullable(LEASE_ID_SCHEMA);
export const entry = ref("Entry");
export const time = ref("Time");
const dateTime: JsonSchema = { type: "string", format: "date-time" };

const entryFields = { revision: integer, createRevision: integer, version: integer, lease };
const keyAndValue = { ...bytes("key"), ...bytes("value"), size: integer };

export const sharedSchemas: Properties = {
  Entry: object(entryFields, { ...keyAndValue, ttl: integer, time, createTime: time }),
  Change: object(
    { type: { enum: ["put", "delete"] }, revision: integer },
    { ...keyAndValue, ...entryFields, previous: nullable(entry), time },
  ),
  Time: object({ earliest: nullable(dateTime), latest: dateTime }),
  Problem: object(
    {
      type: string,
      title: string,
      status: integer,
      detail: string,
      code: string,
      outcome: { enum: ["did not happen", "may have happened"] },
    },
    { compactedAt: integer, cursor: string, revision: integer },
  ),
};

export const consistencyParameters = {
  stale: flag("Read this member's copy without contacting the leader. Works without quorum."),
  maxStale: duration(
    "Like stale=true, but fail if the member has had no contact with the leader for this long.",
  ),
};
