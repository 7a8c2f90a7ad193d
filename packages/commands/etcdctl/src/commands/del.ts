import type { CommandCall } from "@kvorum/command-kit";
import { kv } from "@kvorum/transport";
import { deleteRequest } from "../operations.ts";
import { delRendering } from "../render/kv.ts";
import { withClient } from "../session.ts";

/** `del <key> [range_end]` */
export async function run(call: CommandCall): Promise<number> {
  const request = await deleteRequest(call.args, call.flags, call.terminal);
  return await withClient(call, async (session, client, options) => {
    const response = await client.unary(kv.deleteRange, request, options);
    session.display(delRendering(response, session));
  });
}
