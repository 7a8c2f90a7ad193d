import { badArguments, type CommandCall, messageRendering } from "@kvorum/command-kit";
import { etcdserverpb as pb } from "@kvorum/proto";
import { auth } from "@kvorum/transport";
import { changeAuth } from "../auth-change.ts";
import { doneRendering } from "../render/header.ts";
import { roleRendering } from "../render/role.ts";
import { withClient } from "../session.ts";

/** `user add <name[:password]>` */
export async function add(call: CommandCall): Promise<number> {
  const { flags } = call;
  const given = userName(call, "user add command requires user name as its argument");
  return await withClient(call, async (session, client) => {
    let name = given;
    let password = "";
    const noPassword = flags.bool("no-password");
    const colon = given.indexOf(":");
    if (noPassword) password = "";
    else if (flags.string("new-user-password") !== "") password = flags.string("new-user-password");
    else if (colon >= 0) {
      name = given.slice(0, colon);
      password = given.slice(colon + 1);
      if (name === "") throw badArguments("empty user name is not allowed");
    } else password = await promptPassword(call, name);
    const response = await client.unary(auth.userAdd, {
      name,
      password,
      options: { noPassword },
    });
    session.display(
      doneRendering("AuthUserAddResponse", response, `User ${name} created`, session),
    );
  });
}

/** `user delete <name>` */
export async function remove(call: CommandCall): Promise<number> {
  const name = userName(call, "user delete command requires user name as its argument");
  return await changeAuth(call, auth.userDelete, { name }, `User ${name} deleted`);
}

/** `user get <name>` */
export async function get(call: CommandCall): Promise<number> {
  const name = userName(call, "user get command requires user name as its argument");
  return await withClient(call, async (session, client) => {
    const response = await client.unary(auth.userGet, { name });
    if (!call.flags.bool("detail")) {
      session.display(
        messageRendering(pb.messageTypes["AuthUserGetResponse"]!, response, {
          simple: (output) => {
            output.line(`User: ${name}`);
            output.line(`Roles:${response.roles.map((role) => ` ${role}`).join("")}`);
          },
          fields: null,
        }),
      );
      return;
    }
    session.terminal.writeOut(`User: ${name}\n`);
    for (const role of response.roles) {
      session.terminal.writeOut("\n");
      const details = await client.unary(auth.roleGet, { role });
      session.display(roleRendering(details, { isHex: session.isHex, role }));
    }
  });
}

/** `user list` */
export async function list(call: CommandCall): Promise<number> {
  return await withClient(call, async (session, client) => {
    const response = await client.unary(auth.userList, {});
    session.display(
      messageRendering(pb.messageTypes["AuthUserListResponse"]!, response, {
        simple: (output) => {
          for (const user of response.users) output.line(user);
        },
        fields: null,
      }),
    );
  });
}

/** `user passwd <name>` */
export async function changePassword(call: CommandCall): Promise<number> {
  const name = userName(call, "user passwd command requires user name as its argument");
  return await withClient(call, async (session, client) => {
    const password = await promptPassword(call, name);
    const response = await client.unary(auth.userChangePassword, { name, password });
    session.display(
      doneRendering("AuthUserChangePasswordResponse", response, "Password updated", session),
    );
  });
}

/** `user grant-role <user> <role>` */
export async function grantRole(call: CommandCall): Promise<number> {
  const [user, role] = call.args;
  if (call.args.length !== 2) {
    throw badArguments("user grant command requires user name and role name as its argument");
  }
  const request = { user: user!, role: role! };
  const line = `Role ${role} is granted to user ${user}`;
  return await changeAuth(call, auth.userGrantRole, request, line);
}

/** `user revoke-role <user> <role>` */
export async function revokeRole(call: CommandCall): Promise<number> {
  const [name, role] = call.args;
  if (call.args.length !== 2) {
    throw badArguments("user revoke-role requires user name and role name as its argument");
  }
  const line = `Role ${role} is revoked from user ${name}`;
  return await changeAuth(call, auth.userRevokeRole, { name: name!, role: role! }, line);
}

/**
 * Prompts twice for the password. With `--interactive=false`, reads the first word of the first
 * line of stdin instead.
 */
async function promptPassword(call: CommandCall, name: string): Promise<string> {
  const { terminal } = call;
  if (!call.flags.bool("interactive")) {
    // Like Go's Scanf, and unlike `\S`, this keeps U+FEFF.
    return /\P{White_Space}+/u.exec(terminal.readLine() ?? "")?.[0] ?? "";
  }
  const first = await promptForPassword(call, `Password of ${name}: `);
  if (first === "") throw badArguments("empty password");
  const second = await promptForPassword(call, `Type password of ${name} again for confirmation: `);
  if (first !== second) throw badArguments("given passwords are different");
  return first;
}

async function promptForPassword(call: CommandCall, prompt: string): Promise<string> {
  const typed = await call.terminal.readSecret(prompt);
  if (typed === null) throw badArguments("failed to ask password: EOF");
  return typed;
}

function userName(call: CommandCall, message: string): string {
  if (call.args.length !== 1) throw badArguments(message);
  return call.args[0]!;
}
