/**
 * `--root-password-file`: enables authentication before the member serves clients. Every step is
 * idempotent, so members may run the steps concurrently, and a restart completes them after a crash.
 */

import { readFileSync } from "node:fs";
import { decodeTextFile, MEMBER_REQUESTER, type Timers } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import type { GrpcRoutes } from "@kvorum/http2";
import { GrpcStatus, etcdserverpb as pb } from "@kvorum/proto";
import type { Logger } from "@kvorum/telemetry";
import type { GrpcMember } from "./calls/grpc-member.ts";
import { LocalCall, LocalCallError } from "./calls/local-call.ts";
import { StartRefused } from "./process/startup-error.ts";

const ROOT = "root";
/** The limit of bcrypt. */
const MAX_PASSWORD_BYTES = 72;
/** The auth revision of a new cluster that has the role, the user and the grant. */
const PREPARED_REVISION = 4;
const RETRY_DELAY_MS = 200;

/** Returns the password, or null if `path` is empty. @throws StartRefused, logged */
export function readRootPassword(path: string, logger: Logger): string | null {
  if (path === "") return null;
  try {
    const password = decodeTextFile(readFileSync(path)).replace(/\n+$/, "");
    if (password === "") throw new Error("the file is empty");
    if (password.includes("\n")) throw new Error("the file has more than one line");
    if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
      throw new Error(`the password is longer than ${MAX_PASSWORD_BYTES} bytes`);
    }
    return password;
  } catch (cause) {
    const error = `--root-password-file ${path}: ${(cause as Error).message}`;
    logger.fatal("failed to read the root password", { error });
    throw new StartRefused(error);
  }
}

interface BootstrapAuthOptions {
  readonly routes: GrpcRoutes;
  readonly logger: Logger;
  readonly timers: Timers;
}

/**
 * Resolves when authentication is enabled, waiting for a quorum if necessary. An existing root user
 * keeps its password. If an administrator has disabled authentication, it stays disabled.
 * @throws StartRefused, logged
 */
export async function enableAuthAtBootstrap(
  member: GrpcMember,
  password: string,
  { routes, logger, timers }: BootstrapAuthOptions,
): Promise<void> {
  // A snapshot from the leader replaces the store.
  const auth = () => member.store.auth;
  if (password !== password.trim()) {
    const error =
      "--root-password-file: the password starts or ends with a space or other whitespace";
    // Fail only while correcting the file still has an effect.
    if (auth().user(ROOT) === undefined) {
      logger.fatal("failed to enable authentication", { error: `${error}; remove it` });
      throw new StartRefused(error);
    }
    logger.warn(error);
  }
  if (auth().isEnabled) return;
  if (member.replica.leadership.isLearner) {
    logger.warn("authentication is disabled, and --root-password-file has no effect on a learner");
    return;
  }
  if (auth().revision > PREPARED_REVISION && auth().user(ROOT)?.roles.includes(ROOT) === true) {
    logger.warn(
      "authentication is disabled and the user root exists, so --root-password-file has no effect; run etcdctl auth enable",
    );
    return;
  }
  const peer = { address: "", tlsCommonName: null };
  member.callers.assign(peer, "system");
  const call = (method: string, request: Uint8Array): Promise<Uint8Array> =>
    new LocalCall(routes.find(`/etcdserverpb.Auth/${method}`)!, {
      requester: MEMBER_REQUESTER,
      peer,
      metadata: () => undefined,
    }).unary(request);
  const nextStep = (): Promise<Uint8Array> => {
    const user = auth().user(ROOT);
    if (auth().role(ROOT) === undefined) {
      return call("RoleAdd", pb.encodeAuthRoleAddRequest({ name: ROOT }));
    }
    if (user === undefined) {
      return call("UserAdd", pb.encodeAuthUserAddRequest({ name: ROOT, password }));
    }
    return user.roles.includes(ROOT)
      ? call("AuthEnable", pb.encodeAuthEnableRequest({}))
      : call("UserGrantRole", pb.encodeAuthUserGrantRoleRequest({ user: ROOT, role: ROOT }));
  };
  while (!auth().isEnabled) {
    const { revision } = auth();
    try {
      await nextStep();
    } catch (error) {
      if (!(error instanceof LocalCallError)) throw error;
      // Another member has completed the step first.
      if (auth().isEnabled || auth().revision !== revision) continue;
      if (!isTransient(error)) {
        logger.fatal("failed to enable authentication", { error: error.message });
        throw new StartRefused(error.message);
      }
      logger.warn("failed to enable authentication; retrying", { error: error.message });
      await pause(RETRY_DELAY_MS, undefined, timers);
    }
  }
  logger.info("enabled authentication for --root-password-file");
}

export function isTransient({ status, code }: Pick<LocalCallError, "status" | "code">): boolean {
  if (status === GrpcStatus.DeadlineExceeded) return true;
  return status === GrpcStatus.Unavailable && code !== "Stopped";
}
