/** Calls the plain API. Every function rejects with a `Problem`, or with the signal's reason. */

import { type Query, queryString } from "../text/bytes.ts";
import { currentToken, nextToken, setToken } from "./credentials.ts";
import { parseJson } from "./json.ts";
import { networkProblem, Problem, problemOf } from "./problem.ts";
import type { Me } from "./types.ts";

/**
 * The API's base path. It is relative to the page, so that a reverse proxy can add a path prefix.
 */
const API_ROOT = "../api/v1/";
/** The delays between retries. In total, they last longer than a leader election. */
const RETRY_DELAYS_MS = [250, 500, 1000, 2000];

export interface RequestOptions {
  readonly query?: Query;
  readonly headers?: { readonly [name: string]: string };
  /** Sent as JSON. */
  readonly json?: unknown;
  readonly body?: BodyInit;
  readonly signal?: AbortSignal | undefined;
  /** Marks a POST that changes nothing, so that it can be retried after a network error. */
  readonly isRead?: boolean;
  /** Whether to retry transient failures that had no effect. Defaults to true. */
  readonly retries?: boolean;
  /** Sends no token, and treats a 401 as an error instead of prompting for a sign-in. */
  readonly isAnonymous?: boolean;
  /** Whether a 401 prompts for a sign-in. Defaults to true, unless the request is anonymous. */
  readonly promptsForSignIn?: boolean;
}

/**
 * Returns a successful response. After a 401, waits for the user to sign in and then retries.
 * @param path - relative to /api/v1/, without a leading slash.
 */
export async function request(
  method: string,
  path: string,
  options: RequestOptions = {},
): Promise<Response> {
  const delays = options.retries === false ? [] : [...RETRY_DELAYS_MS];
  for (;;) {
    const token = options.isAnonymous ? null : currentToken();
    const result = await send(method, path, options, token);
    if (!(result instanceof Problem)) return result;
    if (result.needsSignIn && (options.promptsForSignIn ?? !options.isAnonymous)) {
      if (token !== null && (await isAuthDisabled())) setToken(null);
      await nextToken(token);
    } else if (result.isTransient && !result.mayHaveHappened && delays.length > 0) {
      await sleep(delays.shift()!, options.signal);
    } else {
      throw result;
    }
  }
}

async function send(method: string, path: string, options: RequestOptions, token: string | null) {
  const { query = {}, json, body = null, signal = null } = options;
  const { isRead = method === "GET" } = options;
  try {
    const response = await fetch(API_ROOT + path + queryString(query), {
      method,
      // The Authorization header is left to the browser, for the password of a reverse proxy.
      headers: { ...options.headers, "Kvorum-Token": token ?? "none" },
      body: json === undefined ? body : JSON.stringify(json),
      signal,
    });
    return response.ok ? response : await problemOf(response, isRead);
  } catch {
    signal?.throwIfAborted();
    return networkProblem(isRead);
  }
}

async function isAuthDisabled(): Promise<boolean> {
  const result = await send("GET", "me", {}, null);
  return !(result instanceof Problem) && !((await result.json()) as Me).authEnabled;
}

/** Like `request`, but returns the parsed JSON. */
export async function call<Result>(
  method: string,
  path: string,
  options: RequestOptions = {},
): Promise<Result> {
  const response = await request(method, path, options);
  const text = await response.text().catch(() => {
    options.signal?.throwIfAborted();
    throw networkProblem(options.isRead ?? method === "GET");
  });
  return parseJson(text);
}

export function get<Result>(path: string, query: Query = {}, signal?: AbortSignal) {
  return call<Result>("GET", path, { query, signal });
}

/**
 * Calls a method of the JSON gateway, such as `cluster/member/list`. The gateway encodes byte
 * fields as base64.
 */
export function rpc<Result>(method: string, json: object = {}, signal?: AbortSignal) {
  const isRead = /\/(list|get|status)$/.test(method);
  return call<Result>("POST", `rpc/${method}`, { json, signal, isRead });
}

/** Resolves early if `signal` is aborted. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const finish = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    const timer = setTimeout(finish, signal?.aborted ? 0 : ms);
    signal?.addEventListener("abort", finish);
  });
}
