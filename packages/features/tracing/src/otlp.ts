/**
 * OpenTelemetry protocol (OTLP) encoding for the request and response of
 * `opentelemetry.proto.collector.trace.v1.TraceService/Export`. Numbers in comments are field
 * numbers. All field numbers used here are at most 15, so every tag is one byte.
 */

import { concatBytes } from "@kvorum/base";
import { Reader } from "@kvorum/proto";
import type { AttributeValue, FinishedSpan } from "./tracer.ts";

export const EXPORT_PATH = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

const SPAN_KINDS = { internal: 1, server: 2 } as const;
const STATUS_ERROR = 2;

/** Encodes the resource that identifies the sender of the spans. This is done once. */
export function encodeResource(attributes: FinishedSpan["attributes"]): Uint8Array {
  return message(...attributes.map((attribute) => bytes(1, keyValue(...attribute))));
}

/** @param resource - the result of encodeResource */
export function encodeExportRequest(
  resource: Uint8Array,
  scope: string,
  spans: readonly FinishedSpan[],
): Uint8Array {
  const scopeSpans = message(
    bytes(1, text(1, scope)), // scope: name
    ...spans.map((span) => bytes(2, encodeSpan(span))), // spans
  );
  return bytes(1, message(bytes(1, resource), bytes(2, scopeSpans))); // resource_spans
}

/**
 * Decodes the response to an accepted request. Returns the number of spans that the collector
 * rejected, and the reason.
 */
export function decodeExportResponse(response: Uint8Array): { rejected: number; reason: string } {
  const result = { rejected: 0, reason: "" };
  const reader = new Reader(response);
  while (reader.position < response.length) {
    const tag = reader.tag();
    if (tag >>> 3 === 1) readPartialSuccess(reader.bytes(), result);
    else reader.skip(tag);
  }
  return result;
}

function readPartialSuccess(part: Uint8Array, result: { rejected: number; reason: string }): void {
  const reader = new Reader(part);
  while (reader.position < part.length) {
    const tag = reader.tag();
    if (tag >>> 3 === 1) result.rejected = reader.int64();
    else if (tag >>> 3 === 2) result.reason = reader.string();
    else reader.skip(tag);
  }
}

function encodeSpan(span: FinishedSpan): Uint8Array {
  const { attributes, error, parentId } = span;
  return message(
    bytes(1, Buffer.from(span.traceId, "hex")),
    bytes(2, Buffer.from(span.spanId, "hex")),
    ...(parentId === "" ? [] : [bytes(4, Buffer.from(parentId, "hex"))]),
    text(5, span.name),
    varint(6, SPAN_KINDS[span.kind]),
    time(7, span.startMs),
    time(8, span.endMs),
    ...attributes.map((attribute) => bytes(9, keyValue(...attribute))),
    ...(error === null ? [] : [bytes(15, message(text(2, error), varint(3, STATUS_ERROR)))]),
  );
}

function keyValue(name: string, value: AttributeValue): Uint8Array {
  // AnyValue: string_value 1, int_value 3
  const any = typeof value === "string" ? text(1, value) : varint(3, value);
  return message(text(1, name), bytes(2, any));
}

// The wire ------------------------------------------------------------------------------------

function message(...fields: readonly Uint8Array[]): Uint8Array {
  return concatBytes(fields);
}

function text(field: number, value: string): Uint8Array {
  return bytes(field, Buffer.from(value));
}

function bytes(field: number, value: Uint8Array): Uint8Array {
  return concatBytes([varint(field, value.length, 2), value]);
}

/**
 * Encodes a tag followed by a varint from 0 up to 2^53. If `wireType` is not 0, `value` is the
 * length of the field.
 */
function varint(field: number, value: number, wireType = 0): Uint8Array {
  const encoded = [(field << 3) | wireType];
  let rest = value;
  for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) encoded.push((rest % 0x80) | 0x80);
  encoded.push(rest);
  return Uint8Array.from(encoded);
}

/** Encodes a time as fixed64 nanoseconds since the Unix epoch. */
function time(field: number, ms: number): Uint8Array {
  const encoded = Buffer.alloc(9, (field << 3) | 1);
  encoded.writeBigUInt64LE(BigInt(Math.round(ms * 1000)) * 1000n, 1);
  return encoded;
}
