/**
 * Validates raw requests against their protobuf descriptors. The generated encoders trust their input: they
 * skip unknown fields and would write a string in a bytes field as zeros.
 */

import { checkArgument, must } from "@kvorum/base/options";
import type { FieldDescriptor, MessageDescriptor } from "@kvorum/proto";
import { keyBytes } from "./keys.ts";

/**
 * Returns the message in the form that the encoder expects.
 *
 * @throws TypeError for an unknown field or a value of the wrong type.
 */
export function checkMessage(call: string, type: MessageDescriptor, message: unknown): object {
  checkArgument(call, type.name, message, must.object);
  const checked: Record<string, unknown> = {};
  const oneofs = new Set<string>();
  for (const [name, value] of Object.entries(message as object)) {
    const field = type.fields.find(({ local }) => local === name);
    if (field === undefined) {
      const names = type.fields.map(({ local }) => local).join(", ") || "none";
      throw new TypeError(`${call}: ${type.name} has no field "${name}"; its fields are ${names}`);
    }
    if (value === undefined || value === null) continue;
    if (field.oneof !== null) {
      if (oneofs.has(field.oneof)) {
        throw new TypeError(`${call}: ${type.name} takes only one field of ${field.oneof}`);
      }
      oneofs.add(field.oneof);
    }
    if (field.repeated) checkArgument(call, name, value, must.array);
    checked[name] = field.repeated
      ? (value as unknown[]).map((item) => checkValue(call, field, item))
      : checkValue(call, field, value);
  }
  return checked;
}

function checkValue(call: string, field: FieldDescriptor, value: unknown): unknown {
  const name = field.local;
  switch (field.type) {
    case "message":
      return checkMessage(call, field.message!(), value);
    case "bytes":
      checkArgument(call, name, value, {
        expected: "a string or a Uint8Array",
        accepts: () => typeof value === "string" || value instanceof Uint8Array,
      });
      return keyBytes(value as string | Uint8Array);
    case "string":
    case "bool":
      checkArgument(call, name, value, field.type === "bool" ? must.boolean : must.string);
      return value;
    case "enum":
      if (Number.isSafeInteger(value)) return value;
      checkArgument(call, name, value, must.oneOf(...Object.keys(field.values!)));
      return field.values![value as string];
    default:
      checkArgument(call, name, value, {
        expected: field.bigint ? "a bigint or a safe integer" : "a safe integer",
        accepts: () => Number.isSafeInteger(value) || (field.bigint && typeof value === "bigint"),
      });
      return field.bigint ? BigInt(value as number) : value;
  }
}
