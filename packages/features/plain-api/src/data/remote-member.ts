/**
 * Calls another member at its client URLs, on behalf of the caller. This is needed because status,
 * defragmentation and leadership transfer requests apply to the member that receives them, and a
 * browser can reach only one member.
 */

import { readFile } from "node:fs/promises";
import { type Calls, fetchMetrics, Problem, problemOfWireError } from "@kvorum/feature-kit";
import { errorTable, GrpcStatus } from "@kvorum/proto";
import type * as pb from "@kvorum/proto/etcdserverpb";
import type { ServerConfig } from "@kvorum/server/extension";
import {
  auth,
  CallFailure,
  type CallMetadata,
  type Channel,
  grpcConnector,
  type Method,
  maintenance,
  parseEndpoint,
  type TlsOptions,
} from "@kvorum/transport";
import { FORWARDED_CALL_TIMEOUT_MS, REMOTE_STATUS_TIMEOUT_MS } from "../limits.ts";

const WRONG_MEMBER = "another member responds at this URL";
const WRONG_CLUSTER = "a member of another cluster responds at this URL";
/** The statuses with which members reject a call that has no acceptable credentials. */
const LOGIN_REQUIRED: ReadonlySet<number> = new Set([
  errorTable.UserEmpty.status,
  errorTable.UserNotFound.status,
  errorTable.InvalidAuthToken.status,
  errorTable.PermissionDenied.status,
]);

/** The errors of a member that takes this member's certificate for the caller's. */
const CERTIFICATE_REJECTED = new Set(["UserEmpty", "UserNotFound", "PermissionDenied"]);

const loginAdvice = (url: string, metadata: CallMetadata): string =>
  ` (${metadata.length === 0 ? "a certificate cannot be forwarded to this member; sign in with a password" : "sign in again"}, or run etcdctl --endpoints=${url})`;

/** A connection to one of a member's client URLs. */
interface Remote {
  readonly member: pb.Member;
  readonly url: string;
  readonly tls: TlsOptions | null;
  readonly channel: Channel;
}

/** @throws Problem */
export async function statusOfMember(calls: Calls, member: pb.Member): Promise<pb.StatusResponse> {
  const { channel, status } = await connect(calls, member);
  channel.close();
  return status;
}

/** Sends an empty request unless `method` encodes its own. @throws Problem */
export async function callMember<Response>(
  calls: Calls,
  member: pb.Member,
  method: Method<object, Response>,
): Promise<Response> {
  const { channel, metadata, url } = await connect(calls, member);
  try {
    const options = { metadata, timeoutMs: FORWARDED_CALL_TIMEOUT_MS, signal: calls.signal };
    return method.decode(await channel.unary(method.path, method.encode({}), options));
  } catch (error) {
    if (!(error instanceof CallFailure)) throw error;
    const problem = problemOfWireError(error.status, error.message, method.kind);
    // Go etcd can accept the status call without a login. A 401 would ask a valid caller to sign in.
    if (metadata.length === 0 && CERTIFICATE_REJECTED.has(problem.code))
      throw new Problem("MemberUnreachable", `${url}: ${error.message}${loginAdvice(url, [])}`);
    if (problem.code !== "Unavailable" || method.kind === "read" || !error.isSent) throw problem;
    throw new Problem("Unavailable", error.message, { outcome: "may have happened" });
  } finally {
    channel.close();
  }
}

/** Connects to a member, trying its URLs in order. */
async function connect(calls: Calls, member: pb.Member) {
  calls.throwIfCanceled();
  const metadata = await credentialsOf(calls);
  const failures: string[] = [];
  for (const url of urlsFor(member.clientURLs, metadata)) {
    let channel: Channel | null = null;
    try {
      const endpoint = parseEndpoint(url);
      const tls = endpoint.security === "tls" ? await readTls(calls.host.config) : null;
      channel = await grpcConnector({ tls, dialTimeoutMs: REMOTE_STATUS_TIMEOUT_MS })(endpoint);
      const remote = { member, url, tls, channel };
      if (metadata.length > 0) await verifyWithoutToken(calls, remote);
      return { channel, metadata, url, status: await verifiedStatus(calls, remote, metadata) };
    } catch (error) {
      const isDenied = error instanceof CallFailure && error.status === GrpcStatus.PermissionDenied;
      const needsLogin = error instanceof CallFailure && LOGIN_REQUIRED.has(error.status);
      const advice = needsLogin ? loginAdvice(url, metadata) : "";
      failures.push(
        `${url}: ${isDenied ? "permission denied" : (error as Error).message}${advice}`,
      );
    }
    channel?.close();
  }
  throw new Problem("MemberUnreachable", failures.join("; ") || "the member has no client URL yet");
}

/**
 * Requests the status, and verifies the member ID and the cluster ID in its header. A URL can lead
 * to the wrong server, because many members advertise `localhost`.
 */
async function verifiedStatus(calls: Calls, { channel, member }: Remote, metadata: CallMetadata) {
  const { path, encode, decode } = maintenance.status;
  const options = { metadata, timeoutMs: REMOTE_STATUS_TIMEOUT_MS, signal: calls.signal };
  const status = decode(await channel.unary(path, encode({}), options));
  if (status.header?.clusterId !== calls.host.replica.clusterId) throw new Error(WRONG_CLUSTER);
  if (status.header.memberId !== member.ID) throw new Error(WRONG_MEMBER);
  return status;
}

/**
 * Verifies the server's identity before it receives the caller's token. If the server requires a
 * login for status calls, the member ID is taken from its metrics, which have no cluster ID.
 */
async function verifyWithoutToken(calls: Calls, remote: Remote): Promise<void> {
  try {
    await verifiedStatus(calls, remote, []);
  } catch (error) {
    if (!(error instanceof CallFailure && LOGIN_REQUIRED.has(error.status))) throw error;
    const options = { tls: () => remote.tls ?? {}, timeoutMs: REMOTE_STATUS_TIMEOUT_MS };
    const { id } = await fetchMetrics(remote.url, options).catch((cause: Error) => {
      throw new Error(`cannot read /metrics to verify the member's ID: ${cause.message}`);
    });
    if (id !== remote.member.ID.toString(16)) throw new Error(WRONG_MEMBER);
  }
}

/** A token is never sent in plaintext to a member that offers TLS, even if TLS fails. */
export function urlsFor(urls: readonly string[], metadata: CallMetadata): readonly string[] {
  const secure = urls.filter((url) => /^(https|unixs):/i.test(url));
  return metadata.length > 0 && secure.length > 0 ? secure : urls;
}

/**
 * A caller's client certificate cannot be forwarded, so the other member sees this member's
 * certificate instead.
 */
async function credentialsOf(calls: Calls): Promise<CallMetadata> {
  const { identity, metadata = [], password } = calls.caller;
  if (password === undefined || typeof identity !== "object")
    return metadata.filter(([name]) => name === "token");
  const { token } = await calls.call(auth.authenticate, { name: identity.user, password });
  return [["token", token]];
}

/** The files are read for each connection, so that they can be rotated. */
async function readTls({ clientTls }: ServerConfig): Promise<TlsOptions> {
  const { certFile, clientCertFile, clientKeyFile, keyFile, trustedCaFile } = clientTls;
  // If no CA is configured, members do not request client certificates.
  if (trustedCaFile === "") return {};
  const ca = await readFile(trustedCaFile);
  const [cert, key] = clientCertFile === "" ? [certFile, keyFile] : [clientCertFile, clientKeyFile];
  return cert === "" ? { ca } : { ca, cert: await readFile(cert), key: await readFile(key) };
}
