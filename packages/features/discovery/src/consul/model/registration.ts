/** Converts Consul's service registrations to the catalog's data model. */

import {
  type DefinitionInput,
  formatAddress,
  isObject,
  isWildcard,
  MAX_WEIGHT,
  parseAddress,
} from "@kvorum/catalog";
import { httpError } from "../errors.ts";
import { BodyFields, isUnset, withEmptyStrings } from "./body-fields.ts";
import { type CheckRegistration, checkIdOf, type parseCheck } from "./check-registration.ts";
import type { ConsulDetails, TaggedAddresses } from "./consul-instance.ts";

const MAX_PORT = 65_535;

export interface ServiceFields {
  readonly id: string;
  readonly service: string;
  readonly host: string;
  /** The definition, not yet validated by `parseDefinition`. */
  readonly definition: Omit<DefinitionInput, "checks">;
  readonly details: Omit<ConsulDetails, "isExternal">;
}

export interface ServiceRegistration<Check = CheckRegistration> extends ServiceFields {
  readonly checks: readonly Check[];
}

/**
 * Parses the body of `agent/service/register`, or a service in one of Consul's files.
 *
 * @param defaultHost - the address to use if the service does not specify one.
 */
export function parseService<Check>(
  body: unknown,
  defaultHost: string,
  readCheck: (...args: Parameters<typeof parseCheck>) => Check,
): ServiceRegistration<Check> {
  const fields = new BodyFields(body);
  const parsed = readServiceFields(fields, fields.string("Name"), defaultHost);
  const { id, service } = parsed;
  const given = [fields.take("Check"), ...fields.list("Checks")].filter((one) => !isUnset(one));
  const checks = given.map((value, index) => {
    const check = new BodyFields(value, "Check");
    if (![id, ""].includes(check.string("ServiceID")))
      throw check.invalid("ServiceID", "the ID of the service");
    const defaultId = given.length === 1 ? `service:${id}` : `service:${id}:${index + 1}`;
    return readCheck(
      check,
      checkIdOf(check) || defaultId,
      check.string("Name") || `Service '${service}' check`,
    );
  });
  // The API takes the token from the request, as Consul's does.
  fields.skip("Token");
  fields.rejectUnread();
  return { ...parsed, checks };
}

/** Reads the fields that a service has in both the agent API and the catalog API. */
export function readServiceFields(
  fields: BodyFields,
  service: string,
  defaultHost: string,
): ServiceFields {
  if (service === "") throw httpError(400, "Missing service name");
  const id = fields.string("ID") || service;
  const host = parseHost(fields.string("Address") || defaultHost, "service");
  const weights = new BodyFields(fields.take("Weights") ?? { Passing: 1, Warning: 1 }, "Weights");
  const weight = weights.integer("Passing", MAX_WEIGHT);
  const warningWeight = weights.integer("Warning", MAX_WEIGHT);
  weights.rejectUnread();
  const definition = {
    address: formatAddress({ host, port: fields.integer("Port", MAX_PORT) }),
    tags: fields.list("Tags").map((tag) => tag ?? "") as string[],
    metadata: withEmptyStrings(fields.take("Meta") ?? {}) as Record<string, string>,
    weight: weight || 1,
    warningWeight: weight === 0 ? warningWeight || 1 : warningWeight,
    // Consul lists an instance as soon as its checks pass.
    ignoresFlapping: true,
  };
  const details = {
    taggedAddresses: readTaggedAddresses(fields),
    enableTagOverride: fields.boolean("EnableTagOverride"),
    locality: readLocality(fields),
  };
  return { id, service, host, definition, details };
}

export function parseHost(text: string, subject: "service" | "node"): string {
  const address = parseAddress(text);
  if (address !== null && address.port === 0 && !isWildcard(address.host)) return address.host;
  throw httpError(
    400,
    `Invalid ${subject} address: expected a host name or an IP address without a port`,
  );
}

function readTaggedAddresses(fields: BodyFields): TaggedAddresses | null {
  const given = fields.take("TaggedAddresses") ?? {};
  if (!isObject(given)) throw fields.invalid("TaggedAddresses", "an object");
  const entries = Object.entries(given).map(([tag, value]) => {
    const one = new BodyFields(value ?? {}, `TaggedAddresses.${tag.slice(0, 64)}`);
    const address = { Address: one.string("Address"), Port: one.integer("Port", MAX_PORT) };
    one.rejectUnread();
    return [tag, address] as const;
  });
  return entries.length === 0 ? null : Object.fromEntries(entries);
}

function readLocality(fields: BodyFields): ConsulDetails["locality"] {
  const given = fields.take("Locality");
  if (isUnset(given)) return null;
  const locality = new BodyFields(given, "Locality");
  const result = { Region: locality.string("Region"), Zone: locality.string("Zone") };
  locality.rejectUnread();
  return result;
}
