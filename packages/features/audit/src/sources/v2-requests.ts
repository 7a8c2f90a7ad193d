/**
 * Observes the v2 API. Queries, bodies and error responses contain values, so only the path, a few
 * boolean parameters and the HTTP status are logged.
 */

import { bytesToLatin1, type Clock, latin1ToBytes, utf8ToBytes } from "@kvorum/base";
import { GrpcStatus } from "@kvorum/proto";
import {
  cleanPath,
  Form,
  FormError,
  type InterceptedRequest,
  parseTarget,
  pathBytesOf,
  type RequestObserver,
} from "@kvorum/server/extension";
import type { ByteText } from "@kvorum/store";
import type { Auditor } from "../auditor.ts";
import type { AuditEvent } from "../event.ts";
import { rangeEndOf } from "../policy/policy.ts";
import { basicUser, clientEvent, statusOfHttp, UNAVAILABLE_MESSAGE } from "./client-event.ts";

const KEYS = "/v2/keys";
const NAMED_ITEM = /^(\/v2\/(?:members|auth\/users|auth\/roles))\/(.+)$/s;
const TRUE = /^(1|t|T|true|TRUE|True)$/;
const FORM_TYPE = /^\s*application\/x-www-form-urlencoded\s*(;|$)/i;

export function observeV2(
  auditor: Auditor,
  clock: Clock,
  request: InterceptedRequest,
): RequestObserver | undefined {
  const startedMs = clock.monotonicMs();
  const query = bytesToLatin1(utf8ToBytes(parseTarget(request.target)?.query ?? ""));
  const event = describe(request, query);
  if (auditor.rejects(event)) {
    request.reject(GrpcStatus.Unavailable, UNAVAILABLE_MESSAGE);
    return undefined;
  }
  const claimedUser = basicUser(request.header("authorization"));
  const setsValue = event.verb === "write" && !event.method.startsWith("DELETE");
  const needsValue = setsValue && auditor.wantsDigest(event, event);
  const keepsBody = needsValue && FORM_TYPE.test(request.header("content-type") ?? "");
  let body = "";
  let isFinished = false;
  let isLogged = false;
  const log = (httpStatus: number, isCanceled: boolean): void => {
    if (isFinished) return;
    isFinished = true;
    event.principal = request.principal();
    event.httpStatus = httpStatus;
    event.status = isCanceled ? GrpcStatus.Canceled : statusOfHttp(httpStatus);
    event.isDenied = httpStatus === 401;
    if (event.isDenied && event.principal?.auth !== "basic") event.claimedUser = claimedUser;
    const hasEffect = event.verb !== "read" && event.verb !== "watch";
    if (hasEffect && (isCanceled || httpStatus >= 500)) event.outcome = "unknown";
    const value = needsValue ? formOf([body, query])?.get("value") : undefined;
    if (value !== undefined) auditor.digest(event, event, latin1ToBytes(value));
    event.durationMs = clock.monotonicMs() - startedMs;
    isLogged = auditor.log(event);
  };
  return {
    received(chunk) {
      if (event.verb === "write") event.bytes += chunk.length;
      // The server enforces its own body size limit, which bounds this buffer.
      if (keepsBody && !isFinished) body += bytesToLatin1(chunk);
    },
    responseStarted: (httpStatus) => log(httpStatus, false),
    finished({ status, httpStatus = 0, v2Index = 0 }) {
      if (v2Index > 0) event.params = { ...event.params, v2_index: v2Index };
      log(httpStatus, status !== GrpcStatus.OK);
    },
    responseHold: () => (isLogged ? auditor.responseHold(event) : null),
  };
}

function describe(request: InterceptedRequest, query: ByteText): AuditEvent {
  const space = request.method.indexOf(" ");
  const [method, path] = [request.method.slice(0, space), request.method.slice(space + 1)];
  const isRead = method === "GET" || method === "HEAD";
  if (path === KEYS || path.startsWith(`${KEYS}/`)) {
    const form = formOf([query]);
    const isSet = (name: string) => TRUE.test(form?.get(name) ?? "");
    const verb = !isRead ? "write" : isSet("wait") ? "watch" : "read";
    const event = clientEvent(request, `${method} ${KEYS}`, verb);
    event.key = cleanPath(pathBytesOf(request.target)).slice(KEYS.length) || "/";
    if (isSet("recursive")) {
      // The keys in a directory share its path as a prefix, so policies and searches can treat the
      // directory as a range.
      event.rangeEnd = rangeEndOf(event.key.endsWith("/") ? event.key : `${event.key}/`);
      event.params = { recursive: true };
    }
    return event;
  }
  // A GET of /new creates a discovery token.
  const changes = !isRead || path === "/new";
  const verb = !changes ? "read" : path.startsWith("/v2/auth/") ? "auth" : "admin";
  const [, collection = path, name = ""] = NAMED_ITEM.exec(path) ?? [];
  const event = clientEvent(request, `${method} ${collection}`, verb);
  event.target = name;
  return event;
}

/** Returns null for a malformed form, which the server rejects. */
function formOf(texts: readonly ByteText[]): Form | null {
  try {
    return new Form(texts);
  } catch (error) {
    if (error instanceof FormError) return null;
    throw error;
  }
}
