/** The health checks of a definition. */

import { checkAddress } from "./address.ts";
import { Fields, unlessZero } from "./fields.ts";
import {
  DEFAULT_INTERVAL_MS,
  DEFAULT_THRESHOLD,
  DEFAULT_TIMEOUT_MS,
  MAX_INTERVAL_MS,
  MAX_THRESHOLD,
  MAX_TIMEOUT_MS,
  MAX_TTL_SECONDS,
  MIN_INTERVAL_MS,
} from "./limits.ts";

/** From best to worst. */
export const HEALTH_STATES = ["passing", "warning", "critical"] as const;
export type HealthState = (typeof HEALTH_STATES)[number];

interface CheckBase {
  /**
   * The check's ID, which is unique within the instance. Defaults to the check's type, with a
   * number appended if the type occurs more than once.
   */
  readonly id: string;
  /** A human-readable title. May be empty. */
  readonly name: string;
  readonly notes: string;
  /** The state before the first result. */
  readonly initialState: HealthState;
  /** Overrides the definition's `deregisterAfterMs` for the time that this check is critical. */
  readonly deregisterAfterMs?: number;
}

export interface ProbeSchedule {
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** Consecutive failures that make the check critical. */
  readonly failuresBeforeCritical: number;
  /** Consecutive successes that a critical check needs to recover. */
  readonly successesBeforePassing: number;
  /** Consecutive failures that turn a passing check into a warning before it becomes critical. */
  readonly failuresBeforeWarning?: number;
  /** The delay between the failed probes that make the check critical. Default: 1 s. */
  readonly retryIntervalMs?: number;
}

export interface TlsSettings {
  readonly tlsSkipVerify: boolean;
  /** The name that the certificate must have. Empty means the host of the target. */
  readonly tlsServerName: string;
}

export const HTTP_METHODS = ["GET", "HEAD", "OPTIONS", "POST"] as const;

export interface HttpCheck extends CheckBase, ProbeSchedule, TlsSettings {
  readonly type: "http";
  /**
   * The URL to probe. User input may give just a path, such as `/health`, which is resolved against
   * the instance's address.
   */
  readonly url: string;
  readonly method: (typeof HTTP_METHODS)[number];
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Follow redirects to the same host name. Each target must be allowed as well. */
  readonly followsRedirects?: boolean;
  /** The headers, the body and the query are stored in the instance's secrets key instead. */
  readonly hasSecrets?: boolean;
}

export interface TcpCheck extends CheckBase, ProbeSchedule {
  readonly type: "tcp";
  /** Defaults to the instance's address. */
  readonly address: string;
}

export interface GrpcCheck extends CheckBase, ProbeSchedule, TlsSettings {
  readonly type: "grpc";
  /** Defaults to the instance's address. */
  readonly address: string;
  /** The service name in the health request. Empty means the whole server. */
  readonly service: string;
  readonly tls: boolean;
}

export interface TtlCheck extends CheckBase {
  readonly type: "ttl";
  readonly ttlSeconds: number;
}

/** A check that nothing runs. It stays in its `initialState` until it is registered again. */
export interface StaticCheck extends CheckBase {
  readonly type: "static";
  readonly reason: string;
}

/**
 * A check that only an agent runs. Its command or path is stored in the agent's configuration file,
 * never in the cluster.
 */
export interface AgentCheck extends CheckBase, ProbeSchedule {
  readonly type: "command" | "memory" | "disk" | "inodes";
}

export type NetworkCheck = HttpCheck | TcpCheck | GrpcCheck;
export type ProbedCheck = NetworkCheck | AgentCheck;
export type Check = ProbedCheck | TtlCheck | StaticCheck;

type Input<Of extends Check, Required extends keyof Of> = Pick<Of, Required> & Partial<Of>;

/** A check in which everything that has a default may be omitted. */
export type CheckInput =
  | Input<HttpCheck, "type" | "url">
  | Input<TcpCheck, "type">
  | Input<GrpcCheck, "type">
  | Input<TtlCheck, "type" | "ttlSeconds">
  | Input<StaticCheck, "type">;

const CHECK_TYPES = [
  "http",
  "tcp",
  "grpc",
  "ttl",
  "static",
  "command",
  "memory",
  "disk",
  "inodes",
] as const;

export function isNetworkCheck(check: Check): check is NetworkCheck {
  return check.type === "http" || check.type === "tcp" || check.type === "grpc";
}

export function isProbedCheck(check: Check): check is ProbedCheck {
  return check.type !== "ttl" && check.type !== "static";
}

export function isAgentCheck(check: Check): check is AgentCheck {
  return isProbedCheck(check) && !isNetworkCheck(check);
}

export interface CheckContext {
  /** The address of the instance, which is the default target. */
  readonly address: string;
  /** The IDs of the preceding checks. `parseCheck` adds the new check's ID to this set. */
  readonly ids: Set<string>;
  readonly isStrict: boolean;
}

export function parseCheck(value: unknown, path: string, context: CheckContext): Check {
  const fields = new Fields(value, path);
  const type = fields.oneOf("type", CHECK_TYPES);
  let defaultId: string = type;
  for (let number = 2; context.ids.has(defaultId); number++) defaultId = `${type}-${number}`;
  const id = fields.text("id", defaultId);
  if (!/^[^\p{Cc}\p{Cs}]+$/u.test(id))
    throw fields.error("id", "must not be empty or contain control characters");
  if (context.ids.has(id)) throw fields.error("id", `"${id}" is used by another check`);
  context.ids.add(id);
  const check = {
    id,
    name: fields.text("name", ""),
    notes: fields.text("notes", ""),
    initialState: fields.oneOf("initialState", HEALTH_STATES, "critical"),
    ...unlessZero({ deregisterAfterMs: fields.time("deregisterAfterMs", 0) }),
    ...parseSettings(type, fields, context.address),
  };
  if (context.isStrict) fields.rejectUnknown();
  return check;
}

function parseSettings(type: Check["type"], fields: Fields, address: string) {
  if (type === "ttl") return { type, ttlSeconds: fields.integer("ttlSeconds", 1, MAX_TTL_SECONDS) };
  if (type === "static") return { type, reason: fields.text("reason", "") };
  const schedule = parseSchedule(fields);
  if (type === "tcp") return { type, address: parseTarget(fields, address), ...schedule };
  if (type !== "http" && type !== "grpc") return { type, ...schedule };
  const shared = {
    ...schedule,
    tlsSkipVerify: fields.flag("tlsSkipVerify"),
    tlsServerName: fields.text("tlsServerName", ""),
  };
  if (type === "grpc") {
    const service = fields.text("service", "");
    const tls = fields.flag("tls");
    return { type, address: parseTarget(fields, address), service, tls, ...shared };
  }
  return {
    type,
    url: parseUrl(fields, address),
    method: fields.oneOf("method", HTTP_METHODS, "GET"),
    headers: parseHeaders(fields),
    ...shared,
    ...unlessZero({
      body: fields.text("body", ""),
      followsRedirects: fields.flag("followsRedirects"),
      hasSecrets: fields.flag("hasSecrets"),
    }),
  };
}

function parseSchedule(fields: Fields): ProbeSchedule {
  const threshold = (name: string): number =>
    fields.integer(name, 1, MAX_THRESHOLD, DEFAULT_THRESHOLD);
  return {
    intervalMs: fields.integer("intervalMs", MIN_INTERVAL_MS, MAX_INTERVAL_MS, DEFAULT_INTERVAL_MS),
    timeoutMs: fields.integer("timeoutMs", 1, MAX_TIMEOUT_MS, DEFAULT_TIMEOUT_MS),
    failuresBeforeCritical: threshold("failuresBeforeCritical"),
    successesBeforePassing: threshold("successesBeforePassing"),
    ...unlessZero({
      failuresBeforeWarning: fields.integer("failuresBeforeWarning", 0, MAX_THRESHOLD, 0),
      retryIntervalMs:
        fields.get("retryIntervalMs") === undefined
          ? 0
          : fields.integer("retryIntervalMs", MIN_INTERVAL_MS, MAX_INTERVAL_MS),
    }),
  };
}

function parseTarget(fields: Fields, fallback: string): string {
  const address = fields.text("address", fallback);
  if (checkAddress(fields.pathOf("address"), address).port === 0)
    throw fields.error("address", `"${address}" needs a port`);
  return address;
}

function parseUrl(fields: Fields, address: string): string {
  const given = fields.text("url");
  const isBareIpv6 = !address.startsWith("[") && address.split(":").length > 2;
  const url = given.startsWith("/")
    ? `http://${isBareIpv6 ? `[${address}]` : address}${given}`
    : given;
  const parsed = URL.canParse(url) ? new URL(url) : null;
  if (parsed === null || !/^https?:$/.test(parsed.protocol))
    throw fields.error("url", `must be an http or https URL, or a path such as /health`);
  if (parsed.username !== "" || parsed.password !== "")
    throw fields.error("url", "must not contain credentials; set an Authorization header");
  return url;
}

/**
 * Headers that a check must not set, because they would let it switch protocols or send a body that
 * contains a second request.
 */
export const RESERVED_HEADERS: RegExp =
  /^(?:content-length|transfer-encoding|connection|upgrade|expect)$/i;

function parseHeaders(fields: Fields): Record<string, string> {
  const headers = fields.textMap("headers");
  for (const [name, value] of Object.entries(headers)) {
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name) || RESERVED_HEADERS.test(name))
      throw fields.error("headers", `cannot set ${JSON.stringify(name)}`);
    if (!/^[\t -~]*$/.test(value)) throw fields.error(`headers.${name}`, "must be printable ASCII");
  }
  return headers;
}
