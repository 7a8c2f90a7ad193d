/** `user`, `role` and `auth`. docs/spec/etcdctl-v2.md 8. */

import type { Call, Run } from "./command.ts";
import { ExitCode, plainFailure } from "./failures.ts";
import type { HttpRequest, HttpResponse } from "./http-client.ts";
import { jsonBody, rejection, sendRequest } from "./member-commands.ts";
import { promptPassword, synchronise } from "./session.ts";

interface Role {
  readonly role: string;
  readonly permissions: {
    readonly kv: { readonly read: string[] | null; readonly write: string[] | null };
  };
}

const USERS = "/v2/auth/users";
const ROLES = "/v2/auth/roles";

// Users ------------------------------------------------------------------------------------------

export const userAdd: Run = async (call) => {
  const given = onlyArgument(call, "Please provide a username");
  const colon = given.indexOf(":");
  const user = colon < 0 ? given : given.slice(0, colon);
  await synchronise(call.session, call.globals);
  const password =
    colon < 0
      ? await promptPassword(call.session.terminal, "New password: ")
      : given.slice(colon + 1);
  await send(call, { method: "PUT", path: itemPath(USERS, user), ...jsonBody({ user, password }) });
  return done(call, `User ${user} created`);
};

export const userGet: Run = async (call) => {
  const user = onlyArgument(call, "Please provide a username");
  await synchronise(call.session, call.globals);
  const response = await send(call, { method: "GET", path: itemPath(USERS, user) });
  const { roles = [] } = JSON.parse(response.body) as { roles?: readonly Role[] };
  const names = roles.map(({ role }) => role);
  // Pad with one extra space per role. Scripts split this line on spaces.
  return done(call, `User: ${user}\nRoles: ${" ".repeat(names.length)}${names.join(" ")}`);
};

export const userList: Run = async (call) => {
  if (call.args.length > 0) throw plainFailure("No arguments accepted");
  await synchronise(call.session, call.globals);
  const response = await send(call, { method: "GET", path: USERS });
  const { users } = JSON.parse(response.body) as { users: readonly { user: string }[] | null };
  for (const { user } of users ?? []) call.session.terminal.writeOut(`${user}\n`);
  return ExitCode.Success;
};

export const userRemove: Run = async (call) => {
  const user = onlyArgument(call, "Please provide a username");
  await synchronise(call.session, call.globals);
  await send(call, { method: "DELETE", path: itemPath(USERS, user) });
  return done(call, `User ${user} removed`);
};

export const userPassword: Run = async (call) => {
  const user = onlyArgument(call, "Please provide a username");
  await synchronise(call.session, call.globals);
  // Check that the user exists, because setting the password of an unknown user would create that
  // user.
  const known = await sendRequest(call, { method: "GET", path: itemPath(USERS, user) });
  if (known.status === 404 && known.body.includes(`User ${user} does not exist`)) {
    throw plainFailure(`auth: User ${user} does not exist.`);
  }
  const password = await promptPassword(call.session.terminal, "New password: ");
  if (password === "") throw plainFailure("Please provide a password");
  await send(call, { method: "PUT", path: itemPath(USERS, user), ...jsonBody({ user, password }) });
  return done(call, "Password updated");
};

function roleChange(kind: "grant" | "revoke"): Run {
  return async (call) => {
    const user = onlyArgument(call, "Please provide a username");
    const roles = call.options.texts("roles").filter((role) => role !== "");
    if (roles.length === 0) throw plainFailure("No roles specified; please use `--roles`");
    await synchronise(call.session, call.globals);
    const body = jsonBody({ user, [kind]: roles });
    await send(call, { method: "PUT", path: itemPath(USERS, user), ...body });
    return done(call, `User ${user} updated`);
  };
}

export const userGrant: Run = roleChange("grant");
export const userRevoke: Run = roleChange("revoke");

// Roles ------------------------------------------------------------------------------------------

export const roleAdd: Run = async (call) => {
  const role = onlyArgument(call, "Please provide a role name");
  await synchronise(call.session, call.globals);
  const known = await sendRequest(call, { method: "GET", path: itemPath(ROLES, role) });
  if (known.status === 200) throw plainFailure(`Role ${role} already exists`);
  const permissions = { kv: { read: null, write: null } };
  const body = jsonBody({ role, permissions });
  await send(call, { method: "PUT", path: itemPath(ROLES, role), ...body });
  return done(call, `Role ${role} created`);
};

export const roleGet: Run = async (call) => {
  const name = onlyArgument(call, "Please provide a role name");
  await synchronise(call.session, call.globals);
  const response = await send(call, { method: "GET", path: itemPath(ROLES, name) });
  const { role, permissions } = JSON.parse(response.body) as Role;
  const { read, write } = permissions.kv;
  const lines = (patterns: readonly string[] | null) => (patterns ?? []).map((text) => `\t${text}`);
  const text = [`Role: ${role}`, "KV Read:", ...lines(read), "KV Write:", ...lines(write)];
  return done(call, text.join("\n"));
};

export const roleList: Run = async (call) => {
  if (call.args.length > 0) throw plainFailure("No arguments accepted");
  await synchronise(call.session, call.globals);
  const response = await sendRequest(call, { method: "GET", path: ROLES });
  if (response.status !== 200) throw rejection(response, []);
  const { roles } = JSON.parse(response.body) as { roles: readonly Role[] };
  for (const { role } of roles) call.session.terminal.writeOut(`${role}\n`);
  return ExitCode.Success;
};

export const roleRemove: Run = async (call) => {
  const role = onlyArgument(call, "Please provide a role name");
  await synchronise(call.session, call.globals);
  await send(call, { method: "DELETE", path: itemPath(ROLES, role) });
  return done(call, `Role ${role} removed`);
};

function permissionChange(kind: "grant" | "revoke"): Run {
  return async (call) => {
    const { args, options } = call;
    const path = options.text("path");
    if (path === "") throw plainFailure("No path specified; please use `--path`");
    if (!path.startsWith("/")) {
      throw plainFailure(`Not canonical path; please use \`--path=/${path}\``);
    }
    const chosen = ["read", "write", "readwrite"].filter((name) => options.flag(name));
    if (chosen.length !== 1) {
      throw plainFailure("Please specify exactly one of --read, --write or --readwrite");
    }
    if (args.length !== 1) throw plainFailure("Please provide a role name");
    const role = args[0]!;
    const allows = (what: string): string[] =>
      chosen[0] === what || chosen[0] === "readwrite" ? [path] : [];
    const change = { [kind]: { kv: { read: allows("read"), write: allows("write") } } };
    await synchronise(call.session, call.globals);
    await send(call, { method: "GET", path: itemPath(ROLES, role) });
    const body = jsonBody({ role, permissions: { kv: { read: null, write: null } }, ...change });
    await send(call, { method: "PUT", path: itemPath(ROLES, role), ...body });
    return done(call, `Role ${role} updated`);
  };
}

export const roleGrant: Run = permissionChange("grant");
export const roleRevoke: Run = permissionChange("revoke");

// Enabling and disabling auth --------------------------------------------------------------------

function authSwitch(method: "PUT" | "DELETE", text: string): Run {
  return async (call) => {
    if (call.args.length > 0) throw plainFailure("No arguments accepted");
    await synchronise(call.session, call.globals);
    await send(call, { method, path: "/v2/auth/enable" });
    return done(call, text);
  };
}

export const authEnable: Run = authSwitch("PUT", "Authentication Enabled");
export const authDisable: Run = authSwitch("DELETE", "Authentication Disabled");

// Helpers ----------------------------------------------------------------------------------------

function onlyArgument({ args }: Call, problem: string): string {
  if (args.length !== 1) throw plainFailure(problem);
  return args[0]!;
}

function itemPath(list: string, name: string): string {
  return `${list}/${encodeURIComponent(name)}`;
}

function done({ session }: Call, text: string): number {
  session.terminal.writeOut(`${text}\n`);
  return ExitCode.Success;
}

/** @throws Failure with the server's message if the response is not a success. */
async function send(call: Call, request: HttpRequest): Promise<HttpResponse> {
  const response = await sendRequest(call, request);
  if (response.status < 300) return response;
  throw rejection(response, [response.status]);
}
