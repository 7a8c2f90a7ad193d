import { badArguments, type CommandCall, messageRendering } from "@kvorum/command-kit";
import { etcdserverpb as pb } from "@kvorum/proto";
import { maintenance } from "@kvorum/transport";
import { withClient } from "../session.ts";

/** `downgrade validate <version>` */
export async function validate(call: CommandCall): Promise<number> {
  return await downgrade(call, "validate", pb.DowngradeAction.VALIDATE, targetVersion(call));
}

/** `downgrade enable <version>` */
export async function enable(call: CommandCall): Promise<number> {
  return await downgrade(call, "enable", pb.DowngradeAction.ENABLE, targetVersion(call));
}

/** `downgrade cancel` */
export async function cancel(call: CommandCall): Promise<number> {
  return await downgrade(call, "cancel", pb.DowngradeAction.CANCEL, "");
}

function targetVersion(call: CommandCall): string {
  if (call.args.length < 1) throw badArguments("TARGET_VERSION not provided");
  const version = call.args[0]!;
  if (version === "") throw badArguments("target version not provided");
  return version;
}

async function downgrade(
  call: CommandCall,
  name: string,
  action: number,
  version: string,
): Promise<number> {
  return await withClient(call, async (session, client, options) => {
    const response = await client.unary(maintenance.downgrade, { action, version }, options);
    session.display(
      messageRendering(pb.messageTypes["DowngradeResponse"]!, response, {
        simple: (output) =>
          output.line(`Downgrade ${name} success, cluster version ${response.version}`),
        fields: null,
      }),
    );
  });
}
