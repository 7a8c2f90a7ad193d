/** A session: its stored format, and Consul's JSON. */

import { checkText, Fields } from "@kvorum/catalog";
import { httpError } from "../errors.ts";
import {
  DEFAULT_LOCK_DELAY_MS,
  MAX_SESSION_BYTES,
  MAX_SESSION_TTL_MS,
  MIN_SESSION_TTL_MS,
} from "../limits.ts";
import { BodyFields } from "../model/body-fields.ts";

/** The check that reports whether a node's agent is running. */
export const SERF_CHECK = "serfHealth";
const BEHAVIORS = ["release", "delete"] as const;

/** What happens to a session's locks when the session is invalidated. */
export interface Lock {
  readonly behavior: (typeof BEHAVIORS)[number];
  readonly lockDelayMs: number;
}

export interface Session extends Lock {
  readonly name: string;
  readonly node: string;
  /** The user who created the session. Empty if auth was off. */
  readonly owner: string;
  /** As the client wrote it, because clients parse it to schedule renewals. May be empty. */
  readonly ttl: string;
  /** The IDs in Consul's three lists of checks. They all have the same effect. */
  readonly checks: readonly string[];
  readonly nodeChecks: readonly string[];
  readonly serviceChecks: readonly string[];
  /** The node had an agent at creation, so `serfHealth` fails when the agent stops. */
  readonly needsAgent: boolean;
}

export interface StoredSession extends Session {
  readonly id: string;
  readonly revision: number;
  readonly lease: bigint | null;
}

export const checkIdsOf = (session: Session): string[] => [
  ...session.checks,
  ...session.nodeChecks,
  ...session.serviceChecks,
];

/** Parses the body of `session/create`. The errors with status 500 have that status in Consul too. */
export function parseSession(body: unknown, defaultNode: string) {
  const ttlMs = new BodyFields(body).durationMs("TTL");
  const fields = new BodyFields(body);
  const ttl = fields.string("TTL");
  if (ttlMs !== 0 && (ttlMs < MIN_SESSION_TTL_MS || ttlMs > MAX_SESSION_TTL_MS))
    throw httpError(500, `Invalid Session TTL '${ttlMs * 1e6}', must be between [10s=24h0m0s]`);
  const given = fields.string("Behavior") || "release";
  const behavior = BEHAVIORS.find((one) => one === given);
  if (behavior === undefined)
    throw httpError(500, `Invalid Behavior setting '${given.slice(0, 64)}'`);
  const session = {
    name: fields.string("Name"),
    node: fields.string("Node") || defaultNode,
    behavior,
    lockDelayMs: parseLockDelay(fields),
    ttl,
    ...parseChecks(fields),
  };
  fields.skip("ID", "CreateIndex", "ModifyIndex");
  fields.rejectUnread();
  if (Buffer.byteLength(JSON.stringify(session)) > MAX_SESSION_BYTES)
    throw httpError(400, `The session is larger than ${MAX_SESSION_BYTES} bytes`);
  return { session, ttlMs };
}

/** Consul reads a number below 1000 as seconds, and any other number as nanoseconds. */
function parseLockDelay(fields: BodyFields): number {
  const value = fields.take("LockDelay");
  if (value === undefined) return DEFAULT_LOCK_DELAY_MS;
  const LockDelay = typeof value === "number" && value < 1000 ? value * 1e9 : value;
  return new BodyFields({ LockDelay }).durationMs("LockDelay");
}

/** `Checks` is the older name of `NodeChecks`. Emptying either list also empties the other. */
function parseChecks(fields: BodyFields) {
  const list = (name: string): string[] =>
    new BodyFields({ [name]: fields.take(name) ?? [SERF_CHECK] }).strings(name);
  const [checks, nodeChecks] = [list("Checks"), list("NodeChecks")];
  const isRedundant = nodeChecks.length === 0 || checks.join() === SERF_CHECK;
  return {
    checks: isRedundant ? [] : checks,
    nodeChecks: checks.length === 0 ? [] : nodeChecks,
    serviceChecks: fields.list("ServiceChecks").map((item) => {
      const check = new BodyFields(item, "ServiceChecks");
      const id = check.string("ID");
      check.rejectUnread();
      return id;
    }),
  };
}

export function sessionJson(session: StoredSession) {
  const { checks, serviceChecks } = session;
  return {
    ID: session.id,
    Name: session.name,
    Node: session.node,
    LockDelay: session.lockDelayMs * 1e6,
    Behavior: session.behavior,
    TTL: session.ttl,
    NodeChecks: session.nodeChecks,
    ServiceChecks:
      serviceChecks.length === 0 ? null : serviceChecks.map((ID) => ({ ID, Namespace: "" })),
    Checks: checks.length === 0 ? undefined : checks,
    CreateIndex: session.revision,
    ModifyIndex: session.revision,
  };
}

/** Returns null if the value is invalid. Such a session counts as nonexistent. */
export function decodeSession(value: Uint8Array): Session | null {
  return decode(value, (fields) => {
    const ids = (name: string) =>
      fields.list(name, MAX_SESSION_BYTES, (id, path) => checkText(path, id));
    const { behavior, lockDelayMs } = readLock(fields);
    return {
      behavior,
      lockDelayMs,
      name: fields.text("name"),
      node: fields.text("node"),
      owner: fields.text("owner"),
      ttl: fields.text("ttl"),
      checks: ids("checks"),
      nodeChecks: ids("nodeChecks"),
      serviceChecks: ids("serviceChecks"),
      needsAgent: fields.flag("needsAgent"),
    };
  });
}

/** Like `decodeSession`, with the metadata of the session's key. */
export function storedSession(
  id: string,
  value: Uint8Array,
  { revision, lease }: Pick<StoredSession, "revision" | "lease">,
): StoredSession | null {
  const session = decodeSession(value);
  return session && { id, revision, lease, ...session };
}

export function encodeLock({ behavior, lockDelayMs }: Lock): Buffer {
  return Buffer.from(JSON.stringify({ behavior, lockDelayMs }));
}

/** An invalid value yields the defaults, which lose no data. */
export function decodeLock(value: Uint8Array): Lock {
  return decode(value, readLock) ?? { behavior: "release", lockDelayMs: DEFAULT_LOCK_DELAY_MS };
}

function readLock(fields: Fields): Lock {
  return { behavior: fields.oneOf("behavior", BEHAVIORS), lockDelayMs: fields.time("lockDelayMs") };
}

function decode<Value>(value: Uint8Array, read: (fields: Fields) => Value): Value | null {
  try {
    return read(new Fields(JSON.parse(Buffer.from(value).toString()), ""));
  } catch {
    return null;
  }
}
