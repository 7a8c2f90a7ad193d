/** Calls the plain API. Every function rejects with a `Problem`, or with the signal's reason. */

import { type Query, queryString } from "../text/bytes.ts";
import { currentToken, nextToken, setToken } from "./credentials.ts";
import { parseJson } from "./json.ts";
import { networkProblem, Problem, problemOf, timeoutProblem } from "./problem.ts";
import type { Me } from "./types.ts";

/**
 * The API's base path. It is relative to the page, so that a reverse proxy can add a path prefix.
 */
const API_ROOT = "../api/v1/";
/** The delays between retries. In total, they last longer than a leader election. */
const RETRY_DELAYS_MS = [250, 500, 1000, 2000];
/** Both are longer than a member's own request timeout, whose error says more. */
export const READ_TIMEOUT_MS = 10_000;
export const WRITE_TIMEOUT_MS = 15_000;
/** `fetch` reports no progress of an upload, so each part of this size extends the timeout by a second. */
const UPLOAD_BYTES_PER_SECOND = 16 << 10;

export interface RequestOptions {
  readonly query?: Query;
  readonly headers?: { readonly [name: string]: string };
  /** Sent as JSON. */
  readonly json?: unknown;
  readonly body?: Uint8Array<ArrayBuffer>;
  readonly signal?: AbortSignal | undefined;
  /** Marks a POST that changes nothing, so that it can be retried after a network error. */
  readonly isRead?: boolean;
  /** The longest wait for the response's headers, and for each chunk of its body. */
  readonly timeoutMs?: number;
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
    } else if (isRetryable(result) && delays.length > 0) {
      await sleep(delays.shift()!, options.signal);
    } else {
      throw result;
    }
  }
}

const isRetryable = ({ isTransient, mayHaveHappened, code }: Problem): boolean =>
  isTransient && !mayHaveHappened && code !== "NoResponse";

async function send(method: string, path: string, options: RequestOptions, token: string | null) {
  const { query = {}, json, isRead = method === "GET" } = options;
  const { timeoutMs = isRead ? READ_TIMEOUT_MS : WRITE_TIMEOUT_MS } = options;
  const body = json === undefined ? (options.body ?? null) : JSON.stringify(json);
  const timeout = new AbortController();
  const limited = async <Result>(pending: Promise<Result>, ms = timeoutMs): Promise<Result> => {
    const timer = setTimeout(() => timeout.abort(timeoutProblem(ms, isRead)), ms);
    try {
      return await pending;
    } catch {
      options.signal?.throwIfAborted();
      throw timeout.signal.reason ?? networkProblem(isRead);
    } finally {
      clearTimeout(timer);
    }
  };
  try {
    const sent = fetch(API_ROOT + path + queryString(query), {
      method,
      // The Authorization header is left to the browser, for the password of a reverse proxy.
      headers: { ...options.headers, "Kvorum-Token": token ?? "none" },
      body,
      signal: AbortSignal.any([timeout.signal, ...(options.signal ? [options.signal] : [])]),
    });
    const uploadMs = 1000 * Math.floor((body?.length ?? 0) / UPLOAD_BYTES_PER_SECOND);
    const response = await limited(sent, timeoutMs + uploadMs);
    if (!response.ok) return await limited(problemOf(response, isRead));
    const reader = response.body?.getReader();
    const stream = new ReadableStream<Uint8Array>({
      async pull(controller) {
        const chunk = reader && (await limited(reader.read())).value;
        if (chunk === undefined) controller.close();
        else controller.enqueue(chunk);
      },
      cancel: (reason) => reader?.cancel(reason),
    });
    return new Response(stream, { headers: response.headers });
  } catch (error) {
    options.signal?.throwIfAborted();
    if (error instanceof Problem) return error;
    throw error;
  }
}

/** Unlike `response.text()` in a browser, this rejects with the error of the stream. */
export async function readText(response: Response, onText: (text: string) => void): Promise<void> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read())
    onText(chunk.value);
}

async function readJson<Result>(response: Response): Promise<Result> {
  let json = "";
  await readText(response, (text) => (json += text));
  return parseJson(json);
}

async function isAuthDisabled(): Promise<boolean> {
  const result = await send("GET", "me", {}, null);
  return !(result instanceof Problem) && !(await readJson<Me>(result)).authEnabled;
}

/** Like `request`, but returns the parsed JSON. */
export async function call<Result>(
  method: string,
  path: string,
  options: RequestOptions = {},
): Promise<Result> {
  return await readJson(await request(method, path, options));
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
