import {
  badArguments,
  type CommandCall,
  type FlagSet,
  messageRendering,
  type Terminal,
} from "@kvorum/command-kit";
import { etcdserverpb as pb } from "@kvorum/proto";
import { auth } from "@kvorum/transport";
import { changeAuth } from "../auth-change.ts";
import { hasRemainingLine } from "../remaining-lines.ts";
import { doneRendering } from "../render/header.ts";
import { roleRendering } from "../render/role.ts";
import { withClient } from "../session.ts";

/** `user add <name[:password]>` */
export async function add(call: CommandCall): Promise<number> {
  const { flags } = call;
  const account = newAccount(
    userName(call, "user add command requires user name as its argument"),
    flags,
  );
  return await withClient(call, async (session, client) => {
    const { name, password = await promptPassword(call, name) } = account;
    const response = await client.unary(auth.userAdd, {
      name,
      password,
      options: { noPassword: flags.bool("no-password") },
    });
    session.display(
      doneRendering("AuthUserAddResponse", response, `User ${name} created`, session),
    );
  });
}

/** Returns the name, and the password unless it must be read from stdin. */
function newAccount(given: string, flags: FlagSet): { name: string; password?: string } {
  const fromFlag = flags.string("new-user-password");
  if (flags.bool("no-password")) {
    if (fromFlag !== "")
      throw badArguments("--no-password and --new-user-password are mutually exclusive");
    return { name: given, password: "" };
  }
  if (fromFlag !== "") return { name: given, password: fromFlag };
  const colon = given.indexOf(":");
  if (colon === 0) throw badArguments("empty user name is not allowed");
  if (colon < 0 && !flags.isChanged("new-user-password")) return { name: given };
  const password = colon < 0 ? "" : given.slice(colon + 1);
  if (password === "") {
    throw badArguments(
      "empty password; for a user who logs in with a certificate, use --no-password",
    );
  }
  return { name: given.slice(0, colon), password };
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

/** Prompts twice for the password. With `--interactive=false`, reads it from stdin instead. */
async function promptPassword(call: CommandCall, name: string): Promise<string> {
  if (!call.flags.bool("interactive")) return await pipedPassword(call.terminal);
  const first = await promptForPassword(call, `Password of ${name}: `);
  if (first === "") throw badArguments("empty password");
  const second = await promptForPassword(call, `Type password of ${name} again for confirmation: `);
  if (first !== second) throw badArguments("given passwords are different");
  return first;
}

async function pipedPassword(terminal: Terminal): Promise<string> {
  const password = (terminal.readLine() ?? "").replace(/\r$/, "");
  if (password === "") throw badArguments("empty password");
  // Go's etcdctl trims such a password, so the intended one is unknown.
  if (/^\p{White_Space}|\p{White_Space}$/u.test(password)) {
    throw badArguments("the password on stdin starts or ends with whitespace");
  }
  // Scripts may repeat the password, as they would for the prompts.
  if (await hasRemainingLine(terminal, password)) {
    throw badArguments("the password on stdin has more than one line");
  }
  return password;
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
