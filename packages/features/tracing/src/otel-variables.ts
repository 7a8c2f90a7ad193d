/** Reads OpenTelemetry's standard variables, which are lists of `name=value` with percent-encoded values. */

import type { Metadata } from "@kvorum/http2";
import type { Logger } from "@kvorum/telemetry";

type Environment = Readonly<Record<string, string | undefined>>;
type Entry = readonly [name: string, value: string];
type Log = Pick<Logger, "warn">;

/** Headers that the gRPC client sets, or that HTTP/2 forbids. */
const RESERVED_HEADER =
  /^(?:grpc-.*|content-(?:type|length)|user-agent|te|host|(?:proxy-)?connection|keep-alive|transfer-encoding|upgrade)$/;

/** Returns the metadata of export calls. The variable for traces replaces the general one. */
export function exportHeaders(environment: Environment, log: Log): Metadata {
  const specific = "OTEL_EXPORTER_OTLP_TRACES_HEADERS";
  const variable = environment[specific]?.trim() ? specific : "OTEL_EXPORTER_OTLP_HEADERS";
  return readList(environment, variable, log, toHeader);
}

export function resourceAttributes(environment: Environment, log: Log): Entry[] {
  return readList(environment, "OTEL_RESOURCE_ATTRIBUTES", log, (entry) => entry);
}

/** @param convert - returns null for an invalid entry. */
function readList(
  environment: Environment,
  variable: string,
  log: Log,
  convert: (entry: Entry) => Entry | null,
): Entry[] {
  const entries = new Map<string, string>();
  for (const [index, item] of (environment[variable] ?? "").split(",").entries()) {
    if (item.trim() === "") continue;
    const parsed = parseEntry(item);
    const entry = parsed && convert(parsed);
    // Only the position is logged, because any part of a malformed entry may be a credential.
    if (entry === null) log.warn("skipped a malformed entry", { variable, position: index + 1 });
    else entries.set(...entry);
  }
  return [...entries];
}

function parseEntry(item: string): Entry | null {
  const equals = item.indexOf("=");
  const name = item.slice(0, equals).trim();
  if (equals < 0 || name === "") return null;
  try {
    return [name, decodeURIComponent(item.slice(equals + 1)).trim()];
  } catch (error) {
    if (error instanceof URIError) return null;
    throw error;
  }
}

function toHeader([given, value]: Entry): Entry | null {
  const name = given.toLowerCase();
  if (!/^[\w.-]+$/.test(name) || RESERVED_HEADER.test(name)) return null;
  if (name.endsWith("-bin")) return [name, Buffer.from(value).toString("base64")];
  return /^[ -~]*$/.test(value) ? [name, value] : null;
}
