/**
 * `/v2/auth`: v2 users and roles, and enabling or disabling authentication. See docs/spec/v2-api.md
 * 10.
 */

import { RequestError } from "@kvorum/proto";
import { memberIdText } from "@kvorum/store";
import type { BodyReading } from "../http/buffers/body-reading.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { notFound } from "../http/plain-response.ts";
import type { Access } from "./access.ts";
import { type AccountChanges, AccountError } from "./account-changes.ts";
import { type Accounts, type Permissions, type Role, roleJson, type User } from "./accounts.ts";
import {
  type JsonRecord,
  JsonTypeError,
  recordField,
  recordOf,
  textField,
  textsField,
} from "./json-fields.ts";
import { limitStatuses } from "./key-errors.ts";
import { allowsMethod, respondJson, responseMessage } from "./plain.ts";

export interface AuthApiOptions {
  readonly accounts: Accounts;
  readonly access: Access;
  readonly changesOf: (exchange: HttpExchange) => AccountChanges;
  readonly bodies: BodyReading;
  readonly clusterId: bigint;
}

/** A malformed request. The message is sent to the client with status 400. */
class BadRequest extends Error {
  override readonly name = "BadRequest";
}

const ITEM_METHODS = ["GET", "PUT", "DELETE"];

export class AuthApi {
  readonly #options: AuthApiOptions;

  constructor(options: AuthApiOptions) {
    this.#options = options;
  }

  /** @param path - the part of the request path after `/v2/auth`. */
  handle(exchange: HttpExchange, path: string): void {
    const match = /^\/(users|roles)(?:\/(.*))?$/.exec(path);
    if (path === "/enable") this.#switch(exchange);
    else if (match === null) notFound(exchange);
    else if ((match[2] ?? "") === "") this.#list(exchange, match[1]!);
    else if (match[2]!.includes("/")) responseMessage(exchange, 400, "Invalid path");
    else if (match[1] === "users") this.#user(exchange, match[2]!);
    else this.#role(exchange, match[2]!);
  }

  #switch(exchange: HttpExchange): void {
    if (!allowsMethod(exchange, ITEM_METHODS)) return;
    const { accounts, changesOf } = this.#options;
    if (exchange.method === "GET") {
      exchange.setHeader("X-Etcd-Cluster-Id", memberIdText(this.#options.clusterId));
      respondJson(exchange, 200, `{"enabled":${accounts.isEnabled}}\n`);
      return;
    }
    this.#asRoot(exchange, async () => {
      const changes = changesOf(exchange);
      await (exchange.method === "PUT" ? changes.enable() : changes.disable());
      respondJson(exchange, 200, "");
    });
  }

  #list(exchange: HttpExchange, kind: string): void {
    if (!allowsMethod(exchange, ["GET"])) return;
    const { accounts } = this.#options;
    this.#asRoot(exchange, async () => {
      if (kind === "roles") {
        const roles = accounts.roleNames.map((name) => accounts.role(name));
        respondJson(
          exchange,
          200,
          `{"roles":[${roles.map((role) => roleJson(role!)).join(",")}]}\n`,
        );
        return;
      }
      const users = accounts.userNames.map((name) => accounts.user(name)!);
      const texts = users.map((user) => this.#userJson(user, rolesOf(accounts, user)));
      respondJson(exchange, 200, `{"users":${users.length === 0 ? "null" : `[${texts}]`}}\n`);
    });
  }

  #user(exchange: HttpExchange, name: string): void {
    if (!allowsMethod(exchange, ITEM_METHODS)) return;
    const { accounts, changesOf } = this.#options;
    if (exchange.method === "PUT") {
      this.#withBody(exchange, (body) => this.#putUser(exchange, name, body));
      return;
    }
    this.#asRoot(exchange, async () => {
      if (exchange.method === "DELETE") {
        await changesOf(exchange).deleteUser(name);
        respondJson(exchange, 200, "");
        return;
      }
      const user = accounts.user(name);
      if (user === null) throw new AccountError(404, `User ${name} does not exist.`);
      const missing = (user.roles ?? []).find((role) => accounts.role(role) === null);
      if (missing !== undefined) throw new AccountError(404, `Role ${missing} does not exist.`);
      respondJson(exchange, 200, `${this.#userJson(user, rolesOf(accounts, user))}\n`);
    });
  }

  async #putUser(exchange: HttpExchange, name: string, body: JsonRecord): Promise<void> {
    const changes = this.#options.changesOf(exchange);
    const change = {
      user: textField(body, "user"),
      password: textField(body, "password"),
      roles: textsField(body, "roles") ?? [],
      grant: textsField(body, "grant") ?? [],
      revoke: textsField(body, "revoke") ?? [],
    };
    if (change.user !== name) {
      throw new BadRequest("User JSON name does not match the name in the URL");
    }
    const isMerge = change.grant.length + change.revoke.length > 0;
    if (isMerge && change.roles.length > 0) {
      throw new BadRequest("User JSON contains both roles and grant/revoke");
    }
    const isUpdate = isMerge || (change.roles.length === 0 && (await changes.hasUser(name)));
    const user = await (isUpdate ? changes.updateUser(change) : changes.createUser(change));
    // Creating a user with roles returns the same status as an update.
    const status = isUpdate || change.roles.length > 0 ? 200 : 201;
    respondJson(exchange, status, `${JSON.stringify({ user: user.user, roles: user.roles })}\n`);
  }

  #role(exchange: HttpExchange, name: string): void {
    if (!allowsMethod(exchange, ITEM_METHODS)) return;
    const { accounts, changesOf } = this.#options;
    if (exchange.method === "PUT") {
      this.#withBody(exchange, (body) => this.#putRole(exchange, name, body));
      return;
    }
    this.#asRoot(exchange, async () => {
      if (exchange.method === "DELETE") {
        await changesOf(exchange).deleteRole(name);
        respondJson(exchange, 200, "");
        return;
      }
      const role = accounts.role(name);
      if (role === null) throw new AccountError(404, `Role ${name} does not exist.`);
      respondJson(exchange, 200, `${roleJson(role)}\n`);
    });
  }

  async #putRole(exchange: HttpExchange, name: string, body: JsonRecord): Promise<void> {
    const changes = this.#options.changesOf(exchange);
    const permissions = permissionsOf(body, "permissions") ?? NO_PERMISSIONS;
    const grant = permissionsOf(body, "grant");
    const revoke = permissionsOf(body, "revoke");
    if (textField(body, "role") !== name) {
      throw new BadRequest("Role JSON name does not match the name in the URL");
    }
    if (grant === null && revoke === null) {
      const role = { role: name, permissions };
      await changes.createRole(role);
      respondJson(exchange, 201, `${roleJson(role)}\n`);
      return;
    }
    if ((permissions.read ?? []).length + (permissions.write ?? []).length > 0) {
      throw new BadRequest("Role JSON contains both permissions and grant/revoke");
    }
    const role = await changes.updateRole(name, {
      grant: grant ?? NO_PERMISSIONS,
      revoke: revoke ?? NO_PERMISSIONS,
    });
    respondJson(exchange, 200, `${roleJson(role)}\n`);
  }

  #userJson({ user }: User, roles: readonly Role[]): string {
    const list = roles.length === 0 ? "" : `,"roles":[${roles.map(roleJson).join(",")}]`;
    return `{"user":${JSON.stringify(user)}${list}}`;
  }

  #withBody(exchange: HttpExchange, run: (body: JsonRecord) => Promise<void>): void {
    const { access, bodies } = this.#options;
    const onBody = (bytes: Buffer | null): void =>
      this.#asRoot(exchange, async () => {
        try {
          await run(recordOf(JSON.parse(bytes?.toString("utf8") ?? ""), "the body"));
        } catch (error) {
          const isMalformed = error instanceof SyntaxError || error instanceof JsonTypeError;
          throw isMalformed ? new BadRequest("Invalid JSON in request body.") : error;
        }
      });
    const deny = (): void => responseMessage(exchange, 401, "Insufficient credentials");
    // The role is checked twice, because it may be revoked while the body arrives. A denial waits
    // for the body, because curl reports an earlier response over HTTP/2 as a stream error.
    access.checkRoot(exchange, (isRoot) => bodies.read(exchange, isRoot ? onBody : deny));
  }

  /** Calls `run` if the sender has the root role. Errors from `run` are sent as responses. */
  #asRoot(exchange: HttpExchange, run: () => Promise<void>): void {
    this.#options.access.checkRoot(exchange, (isRoot) => {
      if (!isRoot) {
        responseMessage(exchange, 401, "Insufficient credentials");
        return;
      }
      exchange.setHeader("X-Etcd-Cluster-Id", memberIdText(this.#options.clusterId));
      run().catch((error: unknown) => {
        if (error instanceof AccountError) responseMessage(exchange, error.status, error.message);
        else if (error instanceof BadRequest) responseMessage(exchange, 400, error.message);
        else if (error instanceof RequestError && error.code in limitStatuses) {
          responseMessage(exchange, limitStatuses[error.code]!, error.message);
        } else responseMessage(exchange, 500, "Internal Server Error");
      });
    });
  }
}

/** Returns the user's roles, skipping any that do not exist. */
function rolesOf(accounts: Accounts, user: User): readonly Role[] {
  return (user.roles ?? []).map((name) => accounts.role(name)).filter((role) => role !== null);
}

const NO_PERMISSIONS: Permissions = { read: null, write: null };

/**
 * Returns null if the field is missing.
 *
 * @throws JsonTypeError.
 */
function permissionsOf(body: JsonRecord, name: string): Permissions | null {
  const field = recordField(body, name);
  if (field === null) return null;
  const kv = recordField(field, "kv") ?? {};
  return { read: textsField(kv, "read"), write: textsField(kv, "write") };
}
