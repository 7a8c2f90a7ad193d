/** `watch` and `exec-watch`. docs/spec/etcdctl-v2.md 5. */

import { setTimeout } from "node:timers/promises";
import { childEnvironment } from "../child.ts";
import type { Call, Run } from "./command.ts";
import { ExitCode, Failure, keyFailure } from "./failures.ts";
import { keyPath } from "./key-commands.ts";
import { KeyWatcher } from "./key-watcher.ts";
import { printResponse } from "./response.ts";
import { connectionFailure, synchronise } from "./session.ts";

const RETRY_MS = 500;

export const watch: Run = async (call) => {
  const { args, options, session } = call;
  const { terminal, format } = session;
  if (args.length === 0) throw keyFailure(ExitCode.BadArguments, "key required");
  return await untilInterrupted(call, async () => {
    for await (const event of events(call, args[0]!)) {
      if (event.node.dir === true) continue;
      if (options.flag("recursive")) {
        terminal.writeOut(`[${event.action}] ${event.node.key ?? ""}\n`);
      }
      printResponse(terminal, format, event);
      if (!options.flag("forever")) return;
    }
  });
};

export const execWatch: Run = async (call) => {
  const { session } = call;
  const { terminal } = session;
  const [key, ...rest] = call.args;
  const command = rest[0] === "--" ? rest.slice(1) : rest;
  if (key === undefined || command.length === 0) {
    throw keyFailure(ExitCode.BadArguments, "key and command to exec required");
  }
  return await untilInterrupted(call, async (fail) => {
    for await (const { action, node } of events(call, key)) {
      if (node.dir === true) {
        terminal.writeError(`Ignored dir ${node.key ?? ""} change\n`);
        continue;
      }
      const added = {
        ETCD_WATCH_ACTION: action,
        ETCD_WATCH_MODIFIED_INDEX: String(node.modifiedIndex ?? 0),
        ETCD_WATCH_KEY: node.key ?? "",
        ETCD_WATCH_VALUE: node.value ?? "",
      };
      // Not awaited: each event starts a new child process.
      void terminal
        .runChild(command as [string, ...string[]], childEnvironment(terminal, added))
        .then(({ startError }) => {
          if (startError !== null) fail(new Failure(ExitCode.BadArguments, startError));
        });
    }
  });
};

async function* events({ session, options, globals }: Call, key: string) {
  const { client, terminal } = session;
  const given = client.endpoints;
  await synchronise(session, globals);
  client.forgetDeadline();
  const watcher = new KeyWatcher({
    key,
    isRecursive: options.flag("recursive"),
    afterIndex: options.number("after-index"),
    get: (query) =>
      client.send({ method: "GET", path: keyPath(key), query: String(new URLSearchParams(query)) }),
    pause: () => setTimeout(RETRY_MS),
    async findMembers() {
      client.useEndpoints([...new Set([...client.endpoints, ...given])]);
      try {
        await synchronise(session, globals);
      } catch (error) {
        // The watcher has reported the outage, and retries.
        if (!(error instanceof Failure)) throw error;
      }
    },
    warn: (text) => terminal.writeError(`Warning: ${text}\n`),
  });
  try {
    yield* watcher.events();
  } catch (error) {
    throw connectionFailure(error, ExitCode.ServerError);
  }
}

/**
 * Runs `run` until it finishes or the user interrupts it. An interrupt counts as a normal exit. The
 * signal handler stays installed until the process exits, because the signal may be delivered
 * twice: once to the process and once to its process group.
 */
async function untilInterrupted(
  { session }: Call,
  run: (fail: (failure: Failure) => void) => Promise<void>,
): Promise<number> {
  await new Promise<void>((resolve, reject) => {
    session.terminal.onInterrupt(() => resolve());
    run(reject).then(resolve, reject);
  });
  return ExitCode.Success;
}
