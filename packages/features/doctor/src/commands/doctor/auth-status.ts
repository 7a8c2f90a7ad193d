import type { Etcd } from "@kvorum/library";
import { ClientError } from "@kvorum/transport";

/**
 * Attempts a login without a name. AuthStatus cannot be used, because a Go member writes that
 * request to the log, and 3.4 members cannot apply it.
 */
export async function isAuthEnabled(etcd: Etcd): Promise<boolean> {
  try {
    await etcd.raw.auth.authenticate({});
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (error.code === "AuthNotEnabled") return false;
    if (error.code !== "AuthFailed") throw error;
  }
  return true;
}
