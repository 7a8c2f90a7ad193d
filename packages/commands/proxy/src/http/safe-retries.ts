/** Decides whether a request that was sent to a member and got no response may go to another member. */

const READ_METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);

/** The reads, logins and renewals of the JSON gateway and the plain API, which use POST. */
const IDEMPOTENT_POSTS: readonly RegExp[] = [
  /^\/v3\w*\/(kv\/range|watch|cluster\/member\/list|election\/(leader|observe))$/,
  /^\/v3\w*\/maintenance\/(status|hash|hashkv|snapshot)$/,
  /^\/v3\w*\/auth\/(authenticate|status|(user|role)\/(get|list))$/,
  /^\/v3\w*\/(kv\/)?lease\/(keepalive|timetolive|leases)$/,
  /^\/api\/v1\/(login|leases\/\w+\/renew|services\/[^/]+\/[^/]+\/beat)$/,
];

/** A field either holds nested operations or transactions, or cannot write. Any other may write. */
interface TransactionFormat {
  readonly nested: RegExp;
  readonly reads: RegExp;
}

const GATEWAY_TRANSACTION: TransactionFormat = {
  nested: /^(success|failure|request_txn|requestTxn)$/,
  reads: /^(compare|request_range|requestRange)$/,
};
const PLAIN_TRANSACTION: TransactionFormat = {
  nested: /^(do|else|transaction)$/,
  reads: /^(if|get|getBase64|getAll)$/,
};

interface SentRequest {
  readonly method: string;
  /** May include a query. */
  readonly path: string;
  readonly body: Buffer;
}

export function isSafeToRetry(request: SentRequest, error: unknown): boolean {
  return wasUnread(error) || isIdempotent(request);
}

export function isIdempotent({ method, path: target, body }: SentRequest): boolean {
  if (method !== "POST") return READ_METHODS.has(method);
  const path = target.split("?", 1)[0]!.replace(/^\/api\/v1\/rpc\//, "/v3/");
  if (path === "/api/v1/txn") return onlyReads(parseJson(body), PLAIN_TRANSACTION);
  if (/^\/v3\w*\/kv\/txn$/.test(path)) return onlyReads(parseJson(body), GATEWAY_TRANSACTION);
  if (/^\/v3\w*\/maintenance\/alarm$/.test(path)) return listsAlarms(parseJson(body));
  return IDEMPOTENT_POSTS.some((pattern) => pattern.test(path));
}

/** Whether no branch of a transaction has a write, at any depth. */
function onlyReads(transaction: unknown, { nested, reads }: TransactionFormat): boolean {
  const pending = [transaction];
  for (const item of pending) {
    if (typeof item !== "object" || item === null) return false;
    for (const [name, value] of Object.entries(item)) {
      if (value === null || reads.test(name)) continue;
      if (!Array.isArray(item) && !nested.test(name)) return false;
      pending.push(value);
    }
  }
  return true;
}

function listsAlarms(request: unknown): boolean {
  if (typeof request !== "object" || request === null) return false;
  return Object.entries(request).every(
    ([name, value]) => !/^action$/i.test(name) || value === "GET" || value === 0,
  );
}

/** Returns undefined if the body is not JSON. The gateway treats an empty body as an empty object. */
function parseJson(body: Buffer): unknown {
  try {
    return body.length === 0 ? {} : JSON.parse(body.toString());
  } catch {
    return undefined;
  }
}

/**
 * The kernel resets a connection that is closed with unread input, so the member has not run the
 * request. A rebooted host or a middlebox can send the same reset after the request has run.
 */
function wasUnread(error: unknown): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException;
  // Node.js also reports an orderly close as ECONNRESET ("socket hang up"), but without a syscall.
  return syscall !== undefined && (code === "ECONNRESET" || code === "EPIPE");
}
