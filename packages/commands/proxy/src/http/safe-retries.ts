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

/** @param request - its `path` may include a query. */
export function isSafeToRetry(
  request: { readonly method: string; readonly path: string },
  error: unknown,
): boolean {
  if (READ_METHODS.has(request.method) || wasUnread(error)) return true;
  const [path = ""] = request.path.split("?");
  return request.method === "POST" && IDEMPOTENT_POSTS.some((pattern) => pattern.test(path));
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
