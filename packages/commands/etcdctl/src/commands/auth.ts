import { type CommandCall, messageRendering } from "@kvorum/command-kit";
import { etcdserverpb as pb } from "@kvorum/proto";
import { auth, ClientError } from "@kvorum/transport";
import { withClient } from "../session.ts";

const ROOT = "root";

/**
 * `auth enable`: if the only obstacle is that the root user lacks the root role, grants that role
 * first.
 */
export async function enable(call: CommandCall): Promise<number> {
  return await withClient(call, async (session, client, options) => {
    for (let attempt = 0; ; attempt++) {
      try {
        await client.unary(auth.enable, {}, options);
        break;
      } catch (error) {
        const code = error instanceof ClientError ? error.code : null;
        if (code !== "RootRoleNotExist" || attempt > 0) throw error;
        await client.unary(auth.roleAdd, { name: ROOT }, options).catch((failure: unknown) => {
          if (!(failure instanceof ClientError) || failure.code !== "RoleAlreadyExist") {
            throw failure;
          }
        });
        await client.unary(auth.userGrantRole, { user: ROOT, role: ROOT }, options);
      }
    }
    session.terminal.writeOut("Authentication Enabled\n");
  });
}

/** `auth disable` */
export async function disable(call: CommandCall): Promise<number> {
  return await withClient(call, async (session, client, options) => {
    await client.unary(auth.disable, {}, options);
    session.terminal.writeOut("Authentication Disabled\n");
  });
}

/** `auth status` */
export async function status(call: CommandCall): Promise<number> {
  return await withClient(call, async (session, client, options) => {
    const response = await client.unary(auth.status, {}, options);
    session.display(
      messageRendering(pb.messageTypes["AuthStatusResponse"]!, response, {
        simple: (output) => {
          output.line(`Authentication Status: ${response.enabled}`);
          output.line(`AuthRevision: ${response.authRevision}`);
        },
        fields: null,
      }),
    );
  });
}
