import { parseUint64 } from "@kvorum/base";
import { badArguments, type CommandCall, messageRendering, parseOrFail } from "@kvorum/command-kit";
import { etcdserverpb as pb } from "@kvorum/proto";
import { maintenance } from "@kvorum/transport";
import { withSession } from "../session.ts";

/**
 * `move-leader <memberID>`: queries the endpoints to find the leader, and sends the transfer
 * request to the leader.
 */
export async function run(call: CommandCall): Promise<number> {
  const { args, terminal } = call;
  if (args.length !== 1) throw badArguments("move-leader command needs 1 argument");
  const targetID = parseOrFail(() => parseUint64(args[0]!, 16), badArguments);
  return await withSession(call, async (session) => {
    const deadlineMs = Number(terminal.monotonicNs()) / 1e6 + session.commandTimeoutMs;
    const options = () => ({
      timeoutMs: Math.max(0, deadlineMs - Number(terminal.monotonicNs()) / 1e6),
    });
    for (const endpoint of session.endpoints) {
      const client = await session.client({ endpoints: [endpoint] });
      const status = await client.unary(maintenance.status, {}, options());
      const memberId = status.header?.memberId ?? 0n;
      if (memberId !== status.leader) continue;
      const response = await client.unary(maintenance.moveLeader, { targetID }, options());
      const line = `Leadership transferred from ${memberId.toString(16)} to ${targetID.toString(16)}`;
      session.display(
        messageRendering(pb.messageTypes["MoveLeaderResponse"]!, response, {
          simple: (output) => output.line(line),
          fields: null,
        }),
      );
      return 0;
    }

    throw badArguments(`no leader endpoint given at [${session.endpoints.join(" ")}]`);
  });
}
