/** Support for commands that query each endpoint separately and continue if one fails. */

import { type Client, ClientError } from "@kvorum/client";
import { callFailed } from "@kvorum/command-kit";
import type { Session } from "./session.ts";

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
