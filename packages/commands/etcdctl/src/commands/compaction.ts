import { parseInt64, ValueError } from "@kvorum/base";
import { kv } from "@kvorum/client";
import {
  badArguments,
  type CommandCall,
  CommandError,
  clampToCounter,
  ExitCode,
} from "@kvorum/command-kit";
import { withClient } from "../session.ts";

/** `compaction <revision>` */
export async function run(call: CommandCall): Promise<number> {
  const { args, flags, terminal } = call;
  if (args.length !== 1) throw badArguments("compaction command needs 1 argument");
  const revision = parseRevision(args[0]!);
  return await withClient(call, async (_session, client, options) => {
    const request = { revision: clampToCounter(revision), physical: flags.bool("physical") };
    await client.unary(kv.compact, request, options);
    terminal.writeOut(`compacted revision ${revision}\n`);
  });
}

function parseRevision(text: string): bigint {
  try {
    return parseInt64(text, 10);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new CommandError(ExitCode.Error, error.message);
  }
}
