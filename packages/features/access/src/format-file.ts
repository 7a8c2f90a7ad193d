/** Converts a cluster's access to the contents of a file. */

import { bytesToText, EMPTY_BYTES } from "@kvorum/base";
import { DEFAULT_LISTING_PREFIX, SERVICES_PREFIX } from "@kvorum/catalog";
import { type KeyAndRangeEnd, ofPrefix, ofRequest, toRequest } from "@kvorum/feature-kit";
import { printable } from "@kvorum/feature-kit/command";
import { type AccessState, type Permissions, permissionsOfService, rangeId } from "./model.ts";

export function accessFileOf({ roles, users }: AccessState, listingPrefix: string): object {
  return {
    ...(listingPrefix !== DEFAULT_LISTING_PREFIX && { catalogPrefix: listingPrefix }),
    roles: Object.fromEntries([...roles].map(([name, all]) => [name, roleOf(all, listingPrefix)])),
    users: Object.fromEntries(
      [...users].map(([name, { roles, login }]) => [
        name,
        { roles, ...(login === "certificate" && { certificate: true }) },
      ]),
    ),
  };
}

/** The fields that select a permission's keys. */
export function rangeFields(range: KeyAndRangeEnd): Record<string, string> {
  if (range.rangeEnd.length === 0) return field("key", range.key);
  const prefix = [EMPTY_BYTES, range.key].find(
    (one) => rangeId(toRequest(ofPrefix(one))) === rangeId(range),
  );
  if (prefix) return field("prefix", prefix);
  const { start, end } = ofRequest(range);
  return { ...field("from", start), ...(end && field("to", end)) };
}

function field(name: string, bytes: Uint8Array): Record<string, string> {
  const text = bytesToText(bytes);
  return printable(text) === text ? { [name]: text } : { [`${name}Base64`]: bytes.toBase64() };
}

/** Lists a service instead of its permissions, if the role has exactly what its grant would add. */
function roleOf(all: Permissions, listingPrefix: string): object {
  const rest = new Map(all);
  const services: object[] = [];
  for (const { key, access } of all.values()) {
    const text = bytesToText(key);
    const name = text.slice(SERVICES_PREFIX.length, -1);
    if (!text.startsWith(SERVICES_PREFIX) || !/^[a-z\d][\w.-]{0,62}$/i.test(name)) continue;
    const isReadOnly = access === "read";
    const granted = permissionsOfService({ service: name, listingPrefix, isReadOnly, nodes: [] });
    if (granted.some((one) => all.get(rangeId(one))?.access !== one.access)) continue;
    for (const one of granted) rest.delete(rangeId(one));
    services.push({ name, ...(isReadOnly && { readOnly: true }) });
  }
  const permissions = [...rest.values()].map((one) => ({
    access: one.access,
    ...rangeFields(one),
  }));
  return {
    ...(permissions.length > 0 && { permissions }),
    ...(services.length > 0 && { services }),
  };
}
