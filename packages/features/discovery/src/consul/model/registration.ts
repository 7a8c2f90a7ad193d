/** Converts Consul's service and check registrations to the catalog's data model. */

import {
  type CheckInput,
  type DefinitionInput,
  formatAddress,
  HEALTH_STATES,
  type HealthState,
  isObject,
  MAX_THRESHOLD,
  MAX_WEIGHT,
  MIN_INTERVAL_MS,
  parseAddress,
} from "@kvorum/catalog";
import { httpError, unsupported } from "../errors.ts";
import { BodyFields, isUnset } from "./body-fields.ts";

const DEFAULT_TIMEOUT_MS = 10_000;
const MAX_PORT = 65_535;
const SCRIPT_FIELDS = ["Args", "ScriptArgs", "Script", "DockerContainerID"];

export interface CheckRegistration {
  readonly check: CheckInput & { readonly id: string };
  /** 0 if the check does not set it. */
  readonly deregisterAfterMs: number;
}

export interface ServiceRegistration {
  readonly id: string;
  readonly service: string;
  readonly host: string;
  /** The definition, not yet validated by `parseDefinition`. */
  readonly definition: Omit<DefinitionInput, "checks">;
  readonly checks: readonly CheckRegistration[];
}

/** @param defaultHost - the address to use if the service does not specify one. */
export function parseService(body: unknown, defaultHost: string): ServiceRegistration {
  const fields = new BodyFields(body);
  const service = fields.string("Name");
  if (service === "") throw httpError(400, "Missing service name");
  const id = fields.string("ID") || service;
  const address = parseAddress(fields.string("Address") || defaultHost);
  if (address === null || address.port !== 0 || /^(?:0\.0\.0\.0|::)$/.test(address.host)) {
    throw httpError(
      400,
      "Invalid service address: expected a host name or an IP address without a port",
    );
  }
  const { host } = address;
  const weights = new BodyFields(fields.take("Weights") ?? { Passing: 1, Warning: 1 }, "Weights");
  const weight = weights.integer("Passing", MAX_WEIGHT);
  const warningWeight = weights.integer("Warning", MAX_WEIGHT);
  weights.rejectUnread();
  const definition = {
    address: formatAddress({ host, port: fields.integer("Port", MAX_PORT) }),
    tags: fields.list("Tags") as string[],
    metadata: (fields.take("Meta") ?? {}) as Record<string, string>,
    weight: weight || 1,
    warningWeight: weight === 0 ? warningWeight || 1 : warningWeight,
  };
  const given = [fields.take("Check"), ...fields.list("Checks")].filter((one) => !isUnset(one));
  const checks = given.map((value, index) => {
    const check = new BodyFields(value, "Check");
    if (![id, ""].includes(check.string("ServiceID")))
      throw check.invalid("ServiceID", "the ID of the service");
    const defaultId = given.length === 1 ? `service:${id}` : `service:${id}:${index + 1}`;
    return parseCheck(
      check,
      checkIdOf(check) || defaultId,
      check.string("Name") || `Service '${service}' check`,
    );
  });
  for (const name of ["Namespace", "Partition"]) {
    if (!["", "default"].includes(fields.string(name))) throw unsupported(`The field "${name}"`);
  }
  fields.rejectUnread();
  return { id, service, host, definition, checks };
}

/** Parses the body of `agent/check/register`. */
export function parseStandaloneCheck(
  body: unknown,
): CheckRegistration & { readonly serviceId: string } {
  const fields = new BodyFields(body);
  const name = fields.string("Name");
  if (name === "") throw httpError(400, "Missing check name");
  const serviceId = fields.string("ServiceID");
  if (serviceId === "") throw unsupported("A check without a ServiceID");
  return { ...parseCheck(fields, checkIdOf(fields) || name, name), serviceId };
}

export function parseStatus(status: string): HealthState {
  const state = HEALTH_STATES.find((one) => one === status);
  if (state === undefined) throw httpError(400, `Invalid check status: '${status}'`);
  return state;
}

function checkIdOf(fields: BodyFields): string {
  const id = fields.string("ID");
  return fields.string("CheckID") || id;
}

function parseCheck(fields: BodyFields, id: string, name: string): CheckRegistration {
  if (SCRIPT_FIELDS.some((field) => !isUnset(fields.take(field))))
    throw unsupported("A script check");
  const common = {
    id,
    name,
    notes: fields.string("Notes"),
    initialState: parseStatus(fields.string("Status") || "critical"),
  };
  const deregisterAfterMs = fields.durationMs("DeregisterCriticalServiceAfter");
  const ttlMs = fields.durationMs("TTL");
  const [url, tcp, grpc] = [fields.string("HTTP"), fields.string("TCP"), fields.string("GRPC")];
  const intervalMs = fields.durationMs("Interval");
  const schedule = {
    intervalMs: Math.max(intervalMs, MIN_INTERVAL_MS),
    timeoutMs: fields.durationMs("Timeout") || DEFAULT_TIMEOUT_MS,
    successesBeforePassing: fields.integer("SuccessBeforePassing", MAX_THRESHOLD) || 1,
    failuresBeforeCritical: fields.integer("FailuresBeforeCritical", MAX_THRESHOLD) || 1,
  };
  const tlsSettings = {
    tlsSkipVerify: fields.boolean("TLSSkipVerify"),
    tlsServerName: fields.string("TLSServerName"),
  };
  const tls = fields.boolean("GRPCUseTLS");
  const method = fields.string("Method").toUpperCase() || "GET";
  if (method !== "GET" && method !== "HEAD")
    throw unsupported("A check method other than GET or HEAD");
  const headers = parseHeaders(fields);
  // Redirects are never followed.
  fields.boolean("DisableRedirects");
  fields.rejectUnread();
  if ([ttlMs, url, tcp, grpc].filter(Boolean).length !== 1) {
    throw httpError(400, "Invalid check: set exactly one of TTL, HTTP, TCP and GRPC");
  }
  if (ttlMs > 0) {
    if (intervalMs > 0)
      throw httpError(400, "Invalid check: Interval and TTL cannot both be specified");
    return {
      check: { ...common, type: "ttl", ttlSeconds: Math.ceil(ttlMs / 1000) },
      deregisterAfterMs,
    };
  }
  if (intervalMs === 0)
    throw httpError(400, "Invalid check: Interval must be > 0 for HTTP, TCP and gRPC checks");
  const probe = { ...common, ...schedule };
  if (tcp !== "") return { check: { ...probe, type: "tcp", address: tcp }, deregisterAfterMs };
  if (url !== "")
    return {
      check: { ...probe, ...tlsSettings, type: "http", url, method, headers },
      deregisterAfterMs,
    };
  const [address = "", ...path] = grpc.split("/");
  return {
    check: { ...probe, ...tlsSettings, type: "grpc", address, service: path.join("/"), tls },
    deregisterAfterMs,
  };
}

function parseHeaders(fields: BodyFields): Record<string, string> {
  const headers = fields.take("Header") ?? {};
  const isValid = (values: unknown): values is string[] =>
    Array.isArray(values) && values.every((value) => typeof value === "string");
  if (!isObject(headers) || !Object.values(headers).every(isValid)) {
    throw fields.invalid("Header", "an object whose values are lists of strings");
  }
  return Object.fromEntries(
    Object.entries(headers).map(([name, values]) => [name, (values as string[]).join(", ")]),
  );
}
