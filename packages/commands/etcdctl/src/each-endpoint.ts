/** Support for commands that query each endpoint separately and continue if one fails. */

import {
  badArguments,
  type CommandCall,
  CommandError,
  callFailed,
  ExitCode,
} from "@kvorum/command-kit";
import { type Client, ClientError, cluster } from "@kvorum/transport";
import type { Session } from "./session.ts";
import { withSession } from "./session.ts";

/**
 * Runs `query` for each endpoint in sequence, with a client that is logged in to that endpoint.
 *
 * @throws CommandError for a wrong password, which every endpoint would reject.
 */
export async function queryEach(
  session: Session,
  endpoints: readonly string[],
  work: {
    readonly query: (client: Client, endpoint: string) => Promise<void>;
    readonly failed: (endpoint: string, message: string, tookNs: bigint) => void;
  },
): Promise<void> {
  const { terminal } = session;
  for (const endpoint of endpoints) {
    const startNs = terminal.monotonicNs();
    let client: Client | null = null;
    try {
      client = await session.client({ endpoints: [endpoint] });
      await work.query(client, endpoint);
    } catch (error) {
      const failure = callFailed(error);
      const { cause } = failure;
      if (cause instanceof ClientError && cause.code === "AuthFailed") throw failure;
      work.failed(endpoint, failure.message, terminal.monotonicNs() - startNs);
    } finally {
      client?.close();
    }
  }
}

/** Runs `body` with the given endpoints, or with those of all members if `--cluster` is set. */
export async function withEndpoints(
  call: CommandCall,
  body: (session: Session, endpoints: readonly string[]) => Promise<number>,
): Promise<number> {
  return await withSession(
    call,
    async (session) => {
      const isCluster = call.flags.bool("cluster");
      const endpoints = isCluster ? await clusterEndpoints(session) : session.endpoints;
      if (endpoints.length === 0) throw badArguments("the list of endpoints is empty");
      return await body(session, endpoints);
    },
    { usesRawEndpoints: !call.flags.bool("cluster") },
  );
}

/**
 * Returns the client URLs of all members, ordered by member ID. Implements `--cluster`.
 *
 * @throws CommandError
 */
async function clusterEndpoints(session: Session): Promise<readonly string[]> {
  try {
    const client = await session.client();
    const response = await client.unary(
      cluster.memberList,
      { linearizable: true },
      { timeoutMs: session.commandTimeoutMs },
    );
    return response.members.flatMap((member) => member.clientURLs);
  } catch (error) {
    if (!(error instanceof ClientError) && !(error instanceof CommandError)) throw error;
    throw new CommandError(
      ExitCode.Error,
      `failed to fetch endpoints from etcd cluster member list: ${error.message}`,
      error,
    );
  }
}
