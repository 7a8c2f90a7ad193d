import { textToBytes } from "@kvorum/base";
import {
  badArguments,
  type ChildResult,
  type CommandCall,
  CommandError,
  ExitCode,
  logLine,
} from "@kvorum/command-kit";
import { acquireLock, type HeldLock, kv, LeaseSession } from "@kvorum/transport";
import { childProblem } from "../child.ts";
import { interrupted, withInterruptibleSession } from "../interruption.ts";
import { runLocked } from "../locked-command.ts";
import { unlessLost } from "../lost-lease.ts";
import { getRendering } from "../render/kv.ts";
import type { Session } from "../session.ts";

/** The lease TTL to use if `--ttl` is not positive. */
const DEFAULT_TTL_SECONDS = 60;
/**
 * Timeout for releasing the lock. If it is exceeded, the lock is released when its lease expires.
 */
const RELEASE_OPTIONS = { timeoutMs: 5000 };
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
    let lock: HeldLock | null = null;
    const release = async (): Promise<void> => {
      const held = lock;
      try {
        if (held !== null) await unlessLost(lease, () => held.unlock(RELEASE_OPTIONS));
      } finally {
        await unlessLost(lease, () => lease.close(RELEASE_OPTIONS));
      }
    };
    try {
      lock = await acquireLock(lease, textToBytes(name), { signal: stop });
      if (command[0] !== undefined) {
        checkExit(await runLocked(terminal, lease, lock, command as [string, ...string[]]));
      } else {
        await printLock(session, client, lock, stop);
        const ended = await Promise.race([
          interrupted(stop),
          lease.lost.then(() => "lost" as const),
        ]);
        if (ended === "lost") throw new CommandError(ExitCode.Error, "session expired");
      }
    } catch (error) {
      // The first error explains the exit. If the release fails too, the lease expires.
      await release().catch(() => {});
      throw error;
    }
    await release();
    return 0;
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

/** @throws CommandError with the command's exit code, if the command has failed */
function checkExit(result: ChildResult): void {
  const problem = childProblem(result);
  if (problem === null) return;
  const code = result.code ?? (result.signal === null ? ExitCode.Error : SIGNALED_EXIT_CODE);
  throw new CommandError(code, problem);
}
