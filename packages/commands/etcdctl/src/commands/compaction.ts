import { parseInt64 } from "@kvorum/base";
import {
  badArguments,
  type CommandCall,
  CommandError,
  clampToCounter,
  ExitCode,
  parseOrFail,
} from "@kvorum/command-kit";
import { kv } from "@kvorum/transport";
import { withClient } from "../session.ts";

/** `compaction <revision>` */
export async function run(call: CommandCall): Promise<number> {
  const { args, flags, terminal } = call;
  if (args.length !== 1) throw badArguments("compaction command needs 1 argument");
  const revision = parseOrFail(
    () => parseInt64(args[0]!, 10),
    (reason) => new CommandError(ExitCode.Error, reason),
  );
  return await withClient(call, async (_session, client, options) => {
    const request = { revision: clampToCounter(revision), physical: flags.bool("physical") };
    await client.unary(kv.compact, request, options);
    terminal.writeOut(`compacted revision ${revision}\n`);
  });
}
