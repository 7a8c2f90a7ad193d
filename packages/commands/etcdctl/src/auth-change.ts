/** The user and role commands that send one request and print one line. */

import type { CommandCall } from "@kvorum/command-kit";
import type { Init, etcdserverpb as pb } from "@kvorum/proto";
import type { Method } from "@kvorum/transport";
import { doneRendering } from "./render/header.ts";
import { withClient } from "./session.ts";

/** @param line - the output in the simple format. */
export function changeAuth<Request>(
  call: CommandCall,
  method: Method<Request, { header: pb.ResponseHeader | null }>,
  request: Init<Request>,
  line: string | Uint8Array,
): Promise<number> {
  const type = `Auth${method.path.split("/").at(-1)}Response`;
  return withClient(call, async (session, client) => {
    session.display(doneRendering(type, await client.unary(method, request), line, session));
  });
}
