/** Calls the backup extension of a running member. */

import { GrpcStatus } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import { adminMethod, type Session } from "@kvorum/feature-kit/command";
import { type CallOptions, ClientError, type Method } from "@kvorum/transport";
import { ADMIN_CALLS, type ClusterBackupStatus } from "../writer/status.ts";

export const clusterStatus = (session: Session): Promise<ClusterBackupStatus> =>
  callMember(session, adminMethod<ClusterBackupStatus>(ADMIN_CALLS.status, "read"));

/** Tries the endpoints in order, because backups may be disabled on some members. */
export async function callMember<Response>(
  session: Session,
  method: Method<object, Response>,
  options: CallOptions = {},
): Promise<Response> {
  let failure: CommandError | null = null;
  for (const endpoint of (await session.connection()).endpoints) {
    try {
      const { client } = await session.etcd({ endpoints: [endpoint] });
      return await client.unary(method, {}, options);
    } catch (error) {
      session.signal.throwIfAborted();
      if (error instanceof CommandError) failure ??= error;
      else if (!(error instanceof ClientError)) throw error;
      else if (error.status === GrpcStatus.Unimplemented) {
        const message = `${endpoint} takes no backups; start it with --backup-url, or use another endpoint`;
        failure ??= new CommandError(ExitCode.Error, message);
      } else if (error.status === GrpcStatus.FailedPrecondition) {
        throw new CommandError(ExitCode.Error, error.description, error);
      } else throw error;
    }
  }
  throw failure;
}

/**
 * Returns the options for calls that wait for the backup destination. Such calls have no timeout
 * unless the user sets `--command-timeout`.
 */
export function withoutDefaultTimeout({ flags }: Session): CallOptions {
  return flags.isChanged("command-timeout") ? {} : { timeoutMs: null };
}
