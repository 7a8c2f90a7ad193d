/** Parses an access file strictly, because an ignored field would change who has access. */

import { compareBytes, EMPTY_BYTES } from "@kvorum/base";
import { checkName, checkNodeName } from "@kvorum/catalog";
import { isRecordRole, type KeyAndRangeEnd, ofPrefix, toRequest } from "@kvorum/feature-kit";
import { type Field, readYaml } from "@kvorum/feature-kit/yaml";
import {
  ACCESS_NAMES,
  type AccessState,
  type Permission,
  permissionsOf,
  permissionsOfService,
  ROOT,
  type User,
} from "./model.ts";

const BYTES_FIELDS = ["key", "prefix", "from", "to"];
const LOGIN_FIELDS = ["certificate", "passwordFile", "passwordEnv"];

/**
 * @param publishedPrefix - the cluster's `--catalog-prefix`, for a file that names none.
 * @throws Error that names the invalid field.
 */
export function parseAccessFile(text: string, publishedPrefix: string): AccessState {
  const file = readYaml(text);
  file.allow(["catalogPrefix", "roles", "users"]);
  const listingPrefix = file.has("catalogPrefix")
    ? file.get("catalogPrefix").text()
    : publishedPrefix;
  const roles = file
    .get("roles")
    .entries()
    .map(([name, role]) => {
      if (name === ROOT || isRecordRole(name))
        throw role.error("is a built-in role, which the file cannot define");
      role.allow(["permissions", "services"]);
      const all = [
        ...role.get("permissions").items().map(parsePermission),
        ...role
          .get("services")
          .items()
          .flatMap((one) => parseService(one, listingPrefix)),
      ];
      return [name, permissionsOf(all)] as const;
    });
  const users = file
    .get("users")
    .entries()
    .map(([name, user]) => [name, parseUser(user)] as const);
  return { roles: new Map(roles), users: new Map(users) };
}

function parsePermission(field: Field): Permission {
  field.allow(["access", ...BYTES_FIELDS.flatMap((name) => [name, `${name}Base64`])]);
  const access = ACCESS_NAMES.find((name) => name === field.get("access").value);
  if (access === undefined) throw field.get("access").error("must be read, write or readwrite");
  return { access, ...parseRange(field) };
}

function parseRange(field: Field): KeyAndRangeEnd {
  const [key, prefix, from, to] = BYTES_FIELDS.map((name) => field.bytes(name));
  if ([key, prefix, from].filter(Boolean).length !== 1 || (to && !from))
    throw field.error("needs one of key, prefix, or from with an optional to");
  if (prefix) return toRequest(ofPrefix(prefix));
  if (key?.length === 0) throw field.error("has an empty key");
  if (to && compareBytes(from!, to) >= 0) throw field.error("has a to that is not after its from");
  return key ? { key, rangeEnd: EMPTY_BYTES } : { key: from!, rangeEnd: to ?? Uint8Array.of(0) };
}

function parseService(field: Field, listingPrefix: string): Permission[] {
  field.allow(["name", "readOnly", "nodes"]);
  const service = field.get("name").text();
  checkName(`${field.path}.name`, service);
  const nodes = field
    .get("nodes")
    .items()
    .map((node) => checkNodeName(node.path, node.text()));
  return permissionsOfService({
    service,
    listingPrefix,
    isReadOnly: field.flag("readOnly"),
    nodes,
  });
}

function parseUser(field: Field): User {
  if (field.has("password"))
    throw field.error("must not hold a password; use passwordFile or passwordEnv");
  field.allow(["roles", ...LOGIN_FIELDS]);
  const [passwordFile, passwordEnv] = ["passwordFile", "passwordEnv"].map((name) =>
    field.has(name) ? field.get(name).text() : undefined,
  );
  const logins = [field.flag("certificate") || undefined, passwordFile, passwordEnv];
  const given = logins.filter((one) => one !== undefined);
  if (given.length > 1) throw field.error(`can have only one of ${LOGIN_FIELDS.join(", ")}`);
  const login = given.length === 0 ? undefined : given[0] === true ? "certificate" : "password";
  const roles = new Set(
    field
      .get("roles")
      .items()
      .map((role) => role.text()),
  );
  return { roles: [...roles], login, passwordFile, passwordEnv };
}
