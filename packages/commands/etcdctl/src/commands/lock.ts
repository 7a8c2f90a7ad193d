import { bytesToText, textToBytes } from "@kvorum/base";
import { acquireLock, type HeldLock, kv, LeaseSession } from "@kvorum/client";
import {
  badArguments,
  type CommandCall,
  CommandError,
  ExitCode,
  logLine,
} from "@kvorum/command-kit";
import { childEnvironment, childProblem } from "../child.ts";
import { interrupted, withInterruptibleSession } from "../interruption.ts";
import { unlessLost } from "../lost-lease.ts";
import { getRendering } from "../render/kv.ts";
import type { Session } from "../session.ts";

/** The lease TTL to use if `--ttl` is not positive. */
const DEFAULT_TTL_SECONDS = 60;
/**
 * Timeout for releasing the lock. If it is exceeded, the lock is released when its lease expires.
 */
const RELEASE_LIMIT_MS = 5000;
const LOST_MEANWHILE =
  "Error: lost the lock while running the command; another client may hold it (session expired)";
/** The exit code to use if the child was killed by a signal. */
const SIGNALED_EXIT_CODE = 255;

/** `lock <name> [command...]` */
export async function run(call: CommandCall): Promise<number> {
  const { args, flags, terminal } = call;
  const [name, ...command] = args;
  if (name === undefined) {
    throw badArguments("lock takes a lock name argument and an optional command to execute");
  }
  return await withInterruptibleSession(call, async (session, stop) => {
    let ttlSeconds = flags.counter("ttl");
    if (ttlSeconds <= 0) {
      ttlSeconds = DEFAULT_TTL_SECONDS;
      terminal.writeError(
        logLine(terminal, {
          level: "warn",
          logger: "etcd-client",
          caller: "etcdctl/lock.ts",
          message: "WithTTL(): TTL should be > 0, preserving current TTL",
          fields: { "current-session-ttl": ttlSeconds },
        }),
      );
    }
    const client = await session.connectedClient();
    const lease = await LeaseSession.open(client, { ttlSeconds, signal: stop });
    try {
      const lock = await acquireLock(lease, textToBytes(name), { signal: stop });
      try {
        if (command[0] !== undefined) {
          let isRunning = true;
          // Warn the user if the lock is lost while the command runs. The command's effects cannot
          // be undone.
          void lease.lost.then(() => {
            if (isRunning) terminal.writeError(`${LOST_MEANWHILE}\n`);
          });
          try {
            return await runLocked(session, lock, command as [string, ...string[]]);
          } finally {
            isRunning = false;
          }
        }
        await printLock(session, client, lock, stop);
        const ended = await Promise.race([
          interrupted(stop),
          lease.lost.then(() => "lost" as const),
        ]);
        if (ended === "lost") throw new CommandError(ExitCode.Error, "session expired");
        return 0;
      } finally {
        await unlessLost(lease, () => lock.unlock({ timeoutMs: RELEASE_LIMIT_MS }));
      }
    } finally {
      await unlessLost(lease, () => lease.close({ timeoutMs: RELEASE_LIMIT_MS }));
    }
  });
}

async function printLock(
  session: Session,
  client: LeaseSession["client"],
  lock: HeldLock,
  stop: AbortSignal,
): Promise<void> {
  const response = await client.unary(kv.range, { key: lock.key }, { signal: stop });
  if (response.kvs.length === 0) throw new CommandError(ExitCode.Error, "lock lost on init");
  session.display(getRendering(response, session));
}

async function runLocked(
  session: Session,
  lock: HeldLock,
  command: readonly [string, ...string[]],
): Promise<number> {
  const { terminal } = session;
  const added = {
    ETCD_LOCK_KEY: bytesToText(lock.key),
    ETCD_LOCK_REV: String(lock.revision),
  };
  const result = await terminal.runChild(command, childEnvironment(terminal, added, "own"));
  const problem = childProblem(result);
  if (problem === null) return 0;
  const code = result.code ?? (result.signal === null ? ExitCode.Error : SIGNALED_EXIT_CODE);
  throw new CommandError(code, problem);
}
