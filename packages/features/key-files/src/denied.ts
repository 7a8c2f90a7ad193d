import { CommandError, ExitCode } from "@kvorum/command-kit";
import { printable } from "@kvorum/feature-kit/command";
import { ClientError } from "@kvorum/transport";

/** Adds the required permission to a `permission denied` error. Returns any other error unchanged. */
export function namingPermission(error: unknown, permission: string): unknown {
  if (!(error instanceof ClientError && error.code === "PermissionDenied")) return error;
  const message = `${error.message}: the user needs permission to ${printable(permission)}`;
  return new CommandError(ExitCode.Error, message, error);
}

export function namingPrefix(error: unknown, prefix: string, access = "read"): unknown {
  const keys = prefix === "" ? "all keys" : `the keys with the prefix "${prefix}"`;
  return namingPermission(error, `${access} ${keys}`);
}
