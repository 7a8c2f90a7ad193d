import { parseInt64 } from "@kvorum/base";
import {
  badArguments,
  type CommandCall,
  CommandError,
  callFailed,
  clampToCounter,
  ExitCode,
  parseOrFail,
} from "@kvorum/command-kit";
import { type Client, keepAliveOnce, keepAlive as keepLeaseAlive, lease } from "@kvorum/transport";
import { leaseHex } from "../render/header.ts";
import {
  grantRendering,
  keepAliveRendering,
  leasesRendering,
  revokeRendering,
  timeToLiveRendering,
} from "../render/lease.ts";
import { type Session, withSession } from "../session.ts";

/** `lease grant <ttl>` */
export async function grant(call: CommandCall): Promise<number> {
  if (call.args.length !== 1) throw badArguments("lease grant command needs TTL argument");
  const ttl = parseTtl(call.args[0]!);
  return await withLeaseClient(call, async (session, client) => {
    const options = { timeoutMs: session.commandTimeoutMs };
    const response = await client.unary(lease.grant, { TTL: ttl }, options).catch(failure("grant"));
    session.display(grantRendering(response, session));
  });
}

/** `lease revoke <leaseID>` */
export async function revoke(call: CommandCall): Promise<number> {
  if (call.args.length !== 1) throw badArguments("lease revoke command needs 1 argument");
  const leaseId = parseLeaseId(call.args[0]!);
  return await withLeaseClient(call, async (session, client) => {
    const options = { timeoutMs: session.commandTimeoutMs };
    const response = await client
      .unary(lease.revoke, { ID: leaseId }, options)
      .catch(failure("revoke"));
    session.display(revokeRendering(response, { isHex: session.isHex, leaseId }));
  });
}

/** `lease timetolive <leaseID>` */
export async function timeToLive(call: CommandCall): Promise<number> {
  if (call.args.length !== 1) {
    throw badArguments("lease timetolive command needs lease ID as argument");
  }
  const leaseId = parseLeaseId(call.args[0]!);
  const withKeys = call.flags.bool("keys");
  return await withLeaseClient(call, async (session, client) => {
    const response = await client.unary(
      lease.timeToLive,
      { ID: leaseId, keys: withKeys },
      { timeoutMs: session.commandTimeoutMs },
    );
    session.display(timeToLiveRendering(response, { isHex: session.isHex, withKeys }));
  });
}

/** `lease list` */
export async function list(call: CommandCall): Promise<number> {
  return await withLeaseClient(call, async (session, client) => {
    const response = await client.unary(lease.leases, {}, { timeoutMs: session.commandTimeoutMs });
    session.display(leasesRendering(response, session));
  });
}

/** `lease keep-alive <leaseID>` */
export async function keepAlive(call: CommandCall): Promise<number> {
  if (call.args.length !== 1) {
    throw badArguments("lease keep-alive command needs lease ID as argument");
  }
  const leaseId = parseLeaseId(call.args[0]!);
  return await withLeaseClient(call, async (session, client) => {
    if (call.flags.bool("once")) {
      session.display(
        keepAliveRendering(
          await keepAliveOnce(client, leaseId, { timeoutMs: session.explicitTimeoutMs }),
          session,
        ),
      );
      return;
    }
    for await (const response of keepLeaseAlive(client, leaseId)) {
      session.display(keepAliveRendering(response, session));
    }
    if (session.format === "simple") {
      session.terminal.writeOut(`lease ${leaseHex(leaseId)} expired or revoked.\n`);
    }
  });
}

/** Runs a lease command with a connected client. A failed call exits with code 2. */
async function withLeaseClient(
  call: CommandCall,
  body: (session: Session, client: Client) => Promise<void>,
): Promise<number> {
  return await withSession(call, async (session) => {
    const client = await session.connectedClient();
    try {
      await body(session, client);
      return ExitCode.Success;
    } catch (error) {
      throw callFailed(error, ExitCode.BadConnection);
    }
  });
}

/** Returns the error handler of `grant` and `revoke`, which exit with code 1 instead. */
function failure(action: string): (error: unknown) => never {
  return (error) => {
    const message = `failed to ${action} lease (${callFailed(error).message})`;
    throw new CommandError(ExitCode.Error, message, error);
  };
}

function parseTtl(text: string): number {
  return parseOrFail(
    () => clampToCounter(parseInt64(text, 10)),
    (reason) => badArguments(`bad TTL (${reason})`),
  );
}

function parseLeaseId(text: string): bigint {
  return parseOrFail(
    () => parseInt64(text, 16),
    (reason) => badArguments(`bad lease ID arg (${reason}), expecting ID in Hex`),
  );
}
