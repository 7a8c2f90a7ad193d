import { fstatSync } from "node:fs";
import { type CommandCall, usageText } from "@kvorum/command-kit";
import { kv } from "@kvorum/transport";
import { txnRendering } from "../render/kv.ts";
import { withClient } from "../session.ts";
import { readTransaction } from "../txn-script.ts";

/** `txn`: reads the transaction from stdin, with prompts if `-i` is set. */
export async function run(call: CommandCall): Promise<number> {
  const { flags, terminal } = call;
  const isInteractive = flags.bool("interactive");
  return await withClient(call, async (session, client) => {
    const request = await readTransaction(terminal, {
      prompt: (title) => {
        if (isInteractive) terminal.writeOut(`${title}\n`);
      },
      usage: (name) => {
        const root = call.path[0];
        const command = root.subcommands!.find((candidate) => candidate.name === name)!;
        return usageText([root, command]);
      },
      isSavedFile: fstatSync(0).isFile(),
    });
    const response = await client.unary(kv.txn, request);
    session.display(txnRendering(response, session));
  });
}
