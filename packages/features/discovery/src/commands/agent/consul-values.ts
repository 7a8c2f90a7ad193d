/**
 * Converts the values in a Consul file to those of the HTTP API. Consul applies other defaults to a
 * file, and validates less of it. A value of the wrong type is left for the API's parser to reject.
 */

import {
  HEALTH_STATES,
  isObject,
  MAX_TEXT_LENGTH,
  MAX_THRESHOLD,
  RESERVED_HEADERS,
} from "@kvorum/catalog";
import { fieldName, isUnset } from "../../consul/model/body-fields.ts";
import type { Log } from "./retry.ts";

const DURATIONS = ["ttl", "interval", "timeout", "deregistercriticalserviceafter"];
const THRESHOLDS = ["successbeforepassing", "failuresbeforewarning", "failuresbeforecritical"];
const HTTP_FIELDS = ["method", "header", "body", "disableredirects"];
const TLS_FIELDS = ["tlsskipverify", "tlsservername"];
const DEFAULT_GRPC_PORT = 443;
const ALWAYS_CRITICAL =
  process.platform === "win32"
    ? [process.env["ComSpec"] ?? "cmd.exe", "/d", "/c", "echo the target is invalid& exit 2"]
    : ["/bin/sh", "-c", "echo the target is invalid; exit 2"];

/** The fields of a block by their normalized names. Each keeps its spelling for error messages. */
class Block {
  readonly #fields: Map<string, readonly [name: string, value: unknown]>;

  constructor(body: object) {
    this.#fields = new Map(Object.entries(body).map((entry) => [fieldName(entry[0]), entry]));
  }

  get(name: string): unknown {
    return this.#fields.get(name)?.[1] ?? undefined;
  }

  text(name: string): string {
    const value = this.get(name);
    return typeof value === "string" ? value : "";
  }

  set(name: string, value: unknown): void {
    this.#fields.set(name, [this.#fields.get(name)?.[0] ?? name, value]);
  }

  delete(...names: readonly string[]): void {
    for (const name of names) this.#fields.delete(name);
  }

  toObject(): Record<string, unknown> {
    return Object.fromEntries(this.#fields.values());
  }
}

export function apiService(body: object): Record<string, unknown> {
  const service = new Block(body);
  const [port, given] = [service.get("port"), service.get("weights")];
  if (typeof port === "number") service.set("port", Math.trunc(port));
  if (service.get("kind") === "typical") service.delete("kind");
  if (isObject(given)) {
    const weights = new Block(given);
    for (const name of ["passing", "warning"]) weights.set(name, weights.get(name) ?? 1);
    service.set("weights", weights.toObject());
  }
  return service.toObject();
}

export function apiCheck(body: unknown, warn: Log): unknown {
  if (!isObject(body)) return body;
  const check = new Block(body);
  // Consul treats a duration that is not positive as absent.
  check.delete(...DURATIONS.filter((name) => /^(-[\d.]|0+\D*$)/.test(check.text(name))));
  for (const name of THRESHOLDS) {
    const count = check.get(name);
    if (typeof count !== "number") continue;
    if (count > MAX_THRESHOLD)
      warn(`lowering a check's threshold from ${count} to ${MAX_THRESHOLD}`);
    check.set(name, Math.min(Math.max(Math.trunc(count), 0), MAX_THRESHOLD));
  }
  const [notes, status] = [check.text("notes"), check.text("status")];
  if (notes.length > MAX_TEXT_LENGTH) {
    warn(`truncating a check's notes to ${MAX_TEXT_LENGTH} characters`);
    check.set("notes", notes.slice(0, MAX_TEXT_LENGTH));
  }
  if (status !== "" && !HEALTH_STATES.some((state) => state === status)) {
    warn(`a check with the unknown status ${JSON.stringify(status)} starts as critical`);
    check.delete("status");
  }
  completeTarget(check, warn);
  dropUnusedFields(check, warn);
  return check.toObject();
}

function completeTarget(check: Block, warn: Log): void {
  const grpc = check.text("grpc");
  if (grpc !== "") check.set("grpc", grpc.replace(/^[^:/]+(?=\/|$)/, `$&:${DEFAULT_GRPC_PORT}`));
  const kinds = ["args", "scriptargs", "http", "tcp", "grpc"].filter(
    (name) => !isUnset(check.get(name)),
  );
  const isInvalid =
    /^(?!https?:)\w+:\/\//i.test(check.text("http")) || /^[^:]+$/.test(check.text("tcp"));
  if (kinds.length !== 1 || !isInvalid) return;
  warn(`a check has an invalid ${kinds[0]} target, so it always fails`);
  check.delete("http", "tcp");
  check.set("args", ALWAYS_CRITICAL);
}

/** Consul ignores the fields that belong to another kind of check. */
function dropUnusedFields(check: Block, warn: Log): void {
  const lacks = (name: string) => isUnset(check.get(name));
  if (lacks("dockercontainerid")) check.delete("shell");
  if (lacks("tcp")) check.delete("tcpusetls");
  if (lacks("h2ping")) check.delete("h2pingusetls");
  if (lacks("grpc")) check.delete("grpcusetls");
  if (lacks("http")) check.delete(...HTTP_FIELDS, ...(lacks("grpc") ? TLS_FIELDS : []));
  const header = check.get("header");
  if (!isObject(header)) return;
  const reserved = Object.keys(header).filter((name) => RESERVED_HEADERS.test(name));
  if (reserved.length === 0) return;
  warn(`ignoring a check's header ${reserved.join(", ")}`);
  check.set(
    "header",
    Object.fromEntries(Object.entries(header).filter(([name]) => !reserved.includes(name))),
  );
}
