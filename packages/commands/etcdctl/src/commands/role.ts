import { concatBytes, quoteText, textToBytes, utf8ToBytes } from "@kvorum/base";
import { badArguments, type CommandCall, messageRendering } from "@kvorum/command-kit";
import { authpb, etcdserverpb as pb } from "@kvorum/proto";
import { auth } from "@kvorum/transport";
import { changeAuth } from "../auth-change.ts";
import { type KeyRange, prefixRange, rangeFrom } from "../key-range.ts";
import { headerFields } from "../render/header.ts";
import { rangeText, roleRendering } from "../render/role.ts";
import { withClient } from "../session.ts";

/** `role add <role>` */
export async function add(call: CommandCall): Promise<number> {
  const name = roleName(call, "add");
  return await changeAuth(call, auth.roleAdd, { name }, `Role ${name} created`);
}

/** `role delete <role>` */
export async function remove(call: CommandCall): Promise<number> {
  const role = roleName(call, "delete");
  return await changeAuth(call, auth.roleDelete, { role }, `Role ${role} deleted`);
}

/** `role get <role>` */
export async function get(call: CommandCall): Promise<number> {
  const role = roleName(call, "get");
  return await withClient(call, async (session, client) => {
    const response = await client.unary(auth.roleGet, { role });
    session.display(roleRendering(response, { isHex: session.isHex, role }));
  });
}

/** `role list` */
export async function list(call: CommandCall): Promise<number> {
  return await withClient(call, async (session, client) => {
    const response = await client.unary(auth.roleList, {});
    session.display(
      messageRendering(pb.messageTypes["AuthRoleListResponse"]!, response, {
        simple: (output) => {
          for (const role of response.roles) output.line(role);
        },
        fields: (output) => {
          headerFields(output, response.header, session);
          output.line(`"Roles" :${response.roles.map((role) => ` ${quoteText(role)}`).join("")}`);
        },
      }),
    );
  });
}

const PERMISSION_TYPES: ReadonlyMap<string, number> = new Map([
  ["read", authpb.PermissionType.READ],
  ["write", authpb.PermissionType.WRITE],
  ["readwrite", authpb.PermissionType.READWRITE],
]);

/** `role grant-permission <role> <type> <key> [endkey]` */
export async function grantPermission(call: CommandCall): Promise<number> {
  const { args } = call;
  if (args.length < 3) {
    throw badArguments(
      "role grant command requires role name, permission type, and key [endkey] as its argument",
    );
  }
  const name = args[0]!;
  const permType = PERMISSION_TYPES.get(args[1]!.toLowerCase());
  if (permType === undefined) throw badArguments(`invalid permission type: ${args[1]}`);
  const range = permissionRange(call, args.slice(2));
  const perm = { permType, ...range };
  return await changeAuth(call, auth.roleGrantPermission, { name, perm }, `Role ${name} updated`);
}

/** `role revoke-permission <role> <key> [endkey]` */
export async function revokePermission(call: CommandCall): Promise<number> {
  const { args } = call;
  if (args.length < 2) {
    throw badArguments(
      "role revoke-permission command requires role name and key [endkey] as its argument",
    );
  }
  const role = args[0]!;
  const range = permissionRange(call, args.slice(1));
  const line = concatBytes([
    utf8ToBytes(`Permission of ${range.rangeEnd.length === 0 ? "key" : "range"} `),
    rangeText(range),
    utf8ToBytes(` is revoked from role ${role}`),
  ]);
  return await changeAuth(call, auth.roleRevokePermission, { role, ...range }, line);
}

function permissionRange(call: CommandCall, keys: readonly string[]): KeyRange {
  const isPrefix = call.flags.bool("prefix");
  const isFromKey = call.flags.bool("from-key");
  if (isPrefix && isFromKey) {
    throw badArguments("--from-key and --prefix flags are mutually exclusive");
  }
  const key = textToBytes(keys[0]!);
  if (keys.length > 1) {
    if (isPrefix) throw badArguments("unexpected endkey argument with --prefix flag");
    if (isFromKey) throw badArguments("unexpected endkey argument with --from-key flag");
    return { key, rangeEnd: textToBytes(keys[1]!) };
  }
  if (!isPrefix && !isFromKey) return { key, rangeEnd: new Uint8Array(0) };
  return isPrefix ? prefixRange(key) : rangeFrom(key);
}

function roleName(call: CommandCall, command: string): string {
  if (call.args.length !== 1) {
    throw badArguments(`role ${command} command requires role name as its argument`);
  }
  return call.args[0]!;
}
