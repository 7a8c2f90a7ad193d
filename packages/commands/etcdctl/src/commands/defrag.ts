import { formatDuration } from "@kvorum/base";
import {
  badArguments,
  type CommandCall,
  CommandError,
  ExitCode,
  surplusProblem,
} from "@kvorum/command-kit";
import { maintenance } from "@kvorum/transport";
import { queryEach, withEndpoints } from "../each-endpoint.ts";

/** `defrag`: defragments the endpoints sequentially, continuing if one fails. */
export async function run(call: CommandCall): Promise<number> {
  const { args, flags, terminal } = call;
  const problem = /^\d*$/.test(args[0] ?? "") ? null : surplusProblem(undefined, args);
  if (problem !== null) throw badArguments(problem);
  if (flags.isChanged("data-dir")) return await (await import("./offline.ts")).defragOffline(call);
  return await withEndpoints(call, async (session, endpoints) => {
    let failures = 0;
    await queryEach(session, endpoints, {
      query: async (client, endpoint) => {
        const startNs = terminal.monotonicNs();
        await client.unary(maintenance.defragment, {}, { timeoutMs: session.commandTimeoutMs });
        const took = formatDuration(terminal.monotonicNs() - startNs);
        terminal.writeOut(`Finished defragmenting etcd member[${endpoint}]. took ${took}\n`);
      },
      failed: (endpoint, message, tookNs) => {
        terminal.writeError(
          `Failed to defragment etcd member[${endpoint}]. took ${formatDuration(tookNs)}. (${message})\n`,
        );
        failures++;
      },
    });
    if (failures > 0) throw new CommandError(ExitCode.Error, "");
    return 0;
  });
}
