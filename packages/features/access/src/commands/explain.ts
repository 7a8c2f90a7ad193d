/** `kvorum access explain` */

import { quoteText, shellWord } from "@kvorum/base";
import { badArguments, ExitCode } from "@kvorum/command-kit";
import { defineRun, type Session } from "@kvorum/feature-kit/command";
import { auth, type Client, ClientError } from "@kvorum/transport";
import { explain, type Question, type RolePermission } from "../explanation.ts";
import { rangeFields } from "../format-file.ts";
import { ACCESS_NAMES, ROOT } from "../model.ts";

export const run = defineRun(async (session) => {
  const [user, key] = session.args as [string, string];
  const { flags } = session;
  const question: Question = {
    user,
    key,
    access: flags.bool("write") ? "write" : "read",
    isPrefix: flags.bool("prefix"),
  };
  if (user === "") throw badArguments("the user name is empty");
  if (key === "" && !question.isPrefix)
    throw badArguments("the key is empty; add --prefix to check all keys");
  const { client } = await session.etcd();
  const roles = await readRoles(client, user);
  await noteDisabledAuth(session, client);
  const subject = `${question.access} the ${question.isPrefix ? "prefix" : "key"} ${quoteText(key)}`;
  if (roles?.includes(ROOT) === true) {
    session.print({ permitted: true, permissions: [{ role: ROOT }] }, [
      `${user} may ${subject}, because it has the role root.`,
    ]);
    return ExitCode.Success;
  }
  const result = explain(question, roles ?? [], await readPermissions(client, roles ?? []));
  if (result.isPermitted) {
    session.print({ permitted: true, permissions: result.permissions.map(jsonOf) }, [
      `${user} may ${subject}.`,
      ...result.permissions.map((one) => `  ${textOf(one)}`),
    ]);
    return ExitCode.Success;
  }
  const { nearest } = result;
  const addUser = `etcdctl user add ${user.startsWith("-") ? "-- " : ""}${shellWord(user)}`;
  const commands = [...(roles === null ? [addUser] : []), ...result.commands];
  const reason =
    roles === null
      ? "The user does not exist. For a certificate, add it with --no-password."
      : "The user has no permission.";
  session.print(
    { permitted: false, userExists: roles !== null, nearest: nearest && jsonOf(nearest), commands },
    [
      `${user} may not ${subject}.`,
      nearest === null ? reason : `Nearest permission: ${textOf(nearest)}`,
      "To permit it, run:",
      ...commands.map((command) => `  ${command}`),
    ],
  );
  return ExitCode.Error;
});

/** Returns null if the user does not exist. */
async function readRoles(client: Client, name: string): Promise<readonly string[] | null> {
  try {
    return (await client.unary(auth.userGet, { name })).roles;
  } catch (error) {
    if (error instanceof ClientError && error.code === "UserNotFound") return null;
    throw error;
  }
}

async function readPermissions(
  client: Client,
  roles: readonly string[],
): Promise<RolePermission[]> {
  const permissions: RolePermission[] = [];
  for (const role of roles) {
    for (const { permType, key, rangeEnd } of (await client.unary(auth.roleGet, { role })).perm)
      permissions.push({ role, access: ACCESS_NAMES[permType]!, key, rangeEnd });
  }
  return permissions;
}

async function noteDisabledAuth(session: Session, client: Client): Promise<void> {
  // Go etcd 3.4 lacks the call, and other releases deny it to users that may ask about themselves.
  const status = await client.unary(auth.status, {}).catch((error: unknown) => {
    if (!(error instanceof ClientError)) throw error;
  });
  if (status?.enabled === false)
    session.note("Authentication is disabled, so every client has access until you enable it.");
}

const jsonOf = (one: RolePermission) => ({
  role: one.role,
  access: one.access,
  ...rangeFields(one),
});

function textOf(one: RolePermission): string {
  const fields = Object.entries(rangeFields(one)).map(
    ([name, value]) => `${name} ${quoteText(value)}`,
  );
  return `role ${one.role}, ${one.access}, ${fields.join(" ")}`;
}
