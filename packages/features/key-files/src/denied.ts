import { ClientError } from "@kvorum/client";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import { printable } from "@kvorum/feature-kit/command";

/** Adds the prefix to a `permission denied` error. Returns any other error unchanged. */
export function namingPrefix(error: unknown, prefix: string, access = "read"): unknown {
  if (!(error instanceof ClientError && error.code === "PermissionDenied")) return error;
  const message = `${error.message}: the user needs permission to ${access} the keys with the prefix "${printable(prefix)}"`;
  return new CommandError(ExitCode.Error, message, error);
}
