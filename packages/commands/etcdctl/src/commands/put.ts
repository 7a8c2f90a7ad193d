import type { CommandCall } from "@kvorum/command-kit";
import { kv } from "@kvorum/transport";
import { putRequest } from "../operations.ts";
import { putRendering } from "../render/kv.ts";
import { withClient } from "../session.ts";

/** `put <key> <value>` */
export async function run(call: CommandCall): Promise<number> {
  const request = putRequest(call.args, call.flags, call.terminal);
  return await withClient(call, async (session, client, options) => {
    const response = await client.unary(kv.put, request, options);
    session.display(putRendering(response, session));
  });
}
