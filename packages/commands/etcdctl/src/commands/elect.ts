import { textToBytes } from "@kvorum/base";
import { badArguments, type CommandCall, CommandError, ExitCode } from "@kvorum/command-kit";
import { type Client, campaign, kv, LeaseSession, observeLeaders } from "@kvorum/transport";
import { interrupted, withInterruptibleSession } from "../interruption.ts";
import { unlessLost } from "../lost-lease.ts";
import { getRendering } from "../render/kv.ts";
import type { Session } from "../session.ts";

const TTL_SECONDS = 60;
/** Timeout for resigning. If resigning times out, leadership is released when the lease expires. */
const RELEASE_LIMIT_MS = 5000;

/** `elect <name> [proposal]` */
export async function run(call: CommandCall): Promise<number> {
  const { args, flags } = call;
  const isListening = flags.bool("listen");
  if (args.length !== 1 && args.length !== 2) {
    throw badArguments("elect takes one election name argument and an optional proposal argument");
  }
  const name = textToBytes(args[0]!);
  const proposal = args[1];
  if (proposal === undefined && !isListening) {
    throw badArguments("no proposal argument but -l not set");
  }
  if (proposal !== undefined && isListening) throw badArguments("proposal given but -l is set");
  return await withInterruptibleSession(call, async (session, stop) => {
    const client = await session.connectedClient();
    if (proposal === undefined) return await observe(session, client, name, stop);
    return await lead(session, client, { name, value: textToBytes(proposal), stop });
  });
}

async function lead(
  session: Session,
  client: Client,
  options: { name: Uint8Array; value: Uint8Array; stop: AbortSignal },
): Promise<number> {
  const { name, value, stop } = options;
  const lease = await LeaseSession.open(client, { ttlSeconds: TTL_SECONDS, signal: stop });
  try {
    const leadership = await campaign(lease, name, { value, signal: stop });
    try {
      const response = await client.unary(kv.range, { key: leadership.key }, { signal: stop });
      session.display(getRendering(response, session));
      const ended = await Promise.race([interrupted(stop), lease.lost.then(() => "lost" as const)]);
      if (ended === "lost") throw new CommandError(ExitCode.Error, "elect: session expired");
      return 0;
    } finally {
      await unlessLost(lease, () => leadership.resign({ timeoutMs: RELEASE_LIMIT_MS }));
    }
  } finally {
    await unlessLost(lease, () => lease.close({ timeoutMs: RELEASE_LIMIT_MS }));
  }
}

async function observe(
  session: Session,
  client: Client,
  name: Uint8Array,
  stop: AbortSignal,
): Promise<number> {
  const leaders = (async () => {
    for await (const { header, kv: leader } of observeLeaders(client, name)) {
      const response = { header, kvs: [leader], more: false, count: 0 };
      session.display(getRendering(response, session));
    }
    return "lost" as const;
  })();
  const ended = await Promise.race([leaders, interrupted(stop)]);
  if (ended === "lost") throw new CommandError(ExitCode.Error, "elect: observer lost");
  return 0;
}
