/** Rejects a registration that the members would not check or serve. */

import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import {
  ADMISSION_CALL,
  type AdmissionRequest,
  type AdmissionResponse,
  CatalogError,
  type CheckerRecord,
  canCheck,
  type Definition,
  definitionKey,
  encodeDefinition,
  estimateBytes,
  type FreeSpace,
  fitsInto,
  type InstanceName,
  invalid,
  isNetworkCheck,
  NODE_CHECKS,
  splitSecrets,
} from "@kvorum/catalog";
import { ClientError, type Method, pause } from "@kvorum/transport";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";
import { readCheckers } from "./lenient-reads.ts";

/** A member serves clients shortly before it has registered as a checker. */
const CHECKER_WAIT_MS = 3000;
const CHECKER_POLL_MS = 100;

/**
 * Fails if the instance needs a checker and none appears. The instance would otherwise silently stay
 * unlisted. Returns the checkers that the caller may read.
 *
 * @param known - the checkers in a member's view. If they are sufficient, they are returned without a read.
 */
export async function requireChecker(
  store: Store<string>,
  prefix: string,
  name: InstanceName,
  definition: Definition,
  options: CallOptions,
  known: readonly CheckerRecord[] = [],
): Promise<readonly CheckerRecord[]> {
  const needsChecker =
    !definition.isCheckedByAgent && definition.checks.some(({ type }) => type !== "static");
  const namespace = store.keySpace.prefix;
  if (namespace.length > 0) {
    const visible = (await readCheckers(store.withoutNamespace(), options)) ?? [];
    checkNamespace(bytesToUtf8(namespace), prefix, needsChecker, visible);
    return [];
  }
  const stored = { ...definition, checks: splitSecrets(definition.checks, []).checks };
  const isChecked = (all: readonly CheckerRecord[]) =>
    !needsChecker || all.some((one) => canCheck(one, name, stored));
  if (known.length > 0 && known.every((one) => one.prefix === prefix) && isChecked(known))
    return known;
  const checkers = await waitForCheckers(store, isChecked, options);
  if (checkers === null || definition.isCheckedByAgent) return checkers ?? [];
  const other = checkers.find((one) => one.prefix !== prefix);
  if (other !== undefined)
    throw invalid(`the cluster's --catalog-prefix is "${other.prefix}", not "${prefix}"`);
  if (!isChecked(checkers)) throw noChecker(checkers, definition);
  return checkers;
}

/** Like `readCheckers`, but reads again for a few seconds until the checkers are sufficient. */
export async function waitForCheckers(
  store: Store<string>,
  areSufficient: (checkers: readonly CheckerRecord[]) => boolean,
  options: CallOptions = {},
): Promise<CheckerRecord[] | null> {
  const { clock, timers } = store.ports;
  const endMs =
    clock.monotonicMs() + Math.min(CHECKER_WAIT_MS, options.timeoutMs || CHECKER_WAIT_MS);
  for (;;) {
    const checkers = await readCheckers(store, options);
    if (checkers === null || areSufficient(checkers) || clock.monotonicMs() >= endMs)
      return checkers;
    await pause(CHECKER_POLL_MS, options.signal ?? store.closing, timers);
  }
}

/** Without checks, clients of one namespace can use a catalog that no member knows. */
function checkNamespace(
  namespace: string,
  prefix: string,
  needsChecker: boolean,
  checkers: readonly CheckerRecord[],
): void {
  const servesListing = (one: CheckerRecord) =>
    [one.prefix, ...one.readPrefixes].includes(namespace + prefix);
  if (!needsChecker && checkers.every(servesListing)) return;
  throw invalid(
    `the members do not check or serve instances in the namespace ${JSON.stringify(namespace)}; create the ServiceRegistry with a client that has no namespace`,
  );
}

function noChecker(checkers: readonly CheckerRecord[], { checks }: Definition): CatalogError {
  const needsProbes = checks.some(isNetworkCheck);
  const flags = needsProbes ? "--enable-catalog and --health-check-allow" : "--enable-catalog";
  const isOutdated = checkers.some((one) => one.canProbe || !needsProbes);
  const advice = isOutdated ? "upgrade the members" : `start one with ${flags}`;
  return new CatalogError("NoChecker", `no member runs these checks; ${advice}`);
}

/**
 * Fails if a new instance fits into the memory of none of the members.
 *
 * @param spaces - one entry for each member that is known.
 */
export function requireSpace(
  spaces: readonly FreeSpace[],
  name: InstanceName,
  definition: Definition,
): void {
  if (spaces.length === 0 || name.service === NODE_CHECKS) return;
  const bytes = estimateBytes(definitionKey(name), utf8ToBytes(encodeDefinition(definition)));
  if (!spaces.some((space) => fitsInto(space, name.service, bytes))) throw catalogFull(name);
}

const admission: Method<AdmissionRequest, AdmissionResponse> = {
  path: ADMISSION_CALL,
  kind: "read",
  encode: (request) => utf8ToBytes(JSON.stringify(request)),
  decode: (bytes) => JSON.parse(bytesToUtf8(bytes)),
};

/**
 * Asks a member whether it ignores a key that was just written, for lack of memory. Returns false if
 * the member does not say, as with etcd, an older release or a member without the catalog.
 */
export async function isIgnored<Value>(
  store: Store<Value>,
  key: string,
  options: CallOptions,
): Promise<boolean> {
  const entries = [{ keyBase64: store.keySpace.key(key).toBase64() }];
  try {
    return (await store.unary(admission, { entries }, options)).isIgnored;
  } catch (error) {
    if (!(error instanceof ClientError) || options.signal?.aborted || store.closing.aborted)
      throw error;
    return false;
  }
}

export function catalogFull({ service, id }: InstanceName): CatalogError {
  return new CatalogError(
    "Full",
    `${service}/${id} exceeds the catalog's memory limit; deregister instances, or give the members more memory`,
  );
}

const GRANT = "kvorum service grant";

/** Returns a handler that rethrows its error, and adds the cure to a denial. */
export function namingGrant(service: string): (error: unknown) => never {
  return (error) => {
    if (
      error instanceof ClientError &&
      error.code === "PermissionDenied" &&
      !error.message.includes(GRANT)
    ) {
      const { message } = error;
      error.message = `${message}; to permit the registration, run "${GRANT} ROLE ${service}"`;
      error.stack = String(error.stack).replace(message, () => error.message);
    }
    throw error;
  };
}
