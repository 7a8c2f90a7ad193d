/**
 * A deliberately naive model of authorization, written independently of the server from the rules
 * in docs/spec/api.md 1 and 8.4 to 8.7. Keys are strings. Range coverage is checked by splitting
 * the range at every bound and testing each interval.
 */

/** Sorts after every key. */
const OPEN = "\uffff";

export interface Span {
  readonly begin: string;
  /** Exclusive. */
  readonly end: string;
}

/** Converts a request's (key, range_end) pair to a span. */
export function span(key: string, rangeEnd = ""): Span {
  if (rangeEnd === "") return { begin: key, end: `${key}\0` };
  return { begin: key, end: rangeEnd === "\0" ? OPEN : rangeEnd };
}

export interface Permission extends Span {
  readonly may: "read" | "write" | "both";
}

export interface KnownUser {
  readonly roles: readonly string[];
  readonly permissions: readonly Permission[];
}

/**
 * The identity of a caller: an anonymous client, a client with an invalid token, or a named user.
 */
export type Identity = { readonly nobody: true } | { readonly badToken: true } | { name: string };

/** The authorization that a request requires. */
export type Need =
  | { readonly kind: "nothing" }
  | { readonly kind: "user" }
  | { readonly kind: "root" }
  | { readonly kind: "self"; readonly name: string }
  | { readonly kind: "holder"; readonly role: string }
  | {
      readonly kind: "keys";
      readonly accesses: readonly Access[];
      /** Whether an authenticated user is required even if no key is accessed. */
      readonly wantsUser?: boolean;
    };

/**
 * One permission that a request requires. Root may access the keys of a lease at any auth revision.
 */
export interface Access extends Span {
  readonly to: "read" | "write";
  readonly ofLease?: boolean;
}

/** Returns the expected error message, or null if the request is authorized. */
export function expectedRejection(
  users: ReadonlyMap<string, KnownUser>,
  identity: Identity,
  need: Need,
  hasChanged: boolean,
): string | null {
  if (need.kind === "nothing" && !("badToken" in identity)) return null;
  if ("badToken" in identity) return "etcdserver: invalid auth token";
  const user = "name" in identity ? users.get(identity.name) : undefined;
  const isRoot = user?.roles.includes("root") ?? false;
  const asRoot = (): string | null => {
    if ("nobody" in identity) return "etcdserver: user name is empty";
    if (user === undefined) return "etcdserver: user name not found";
    return isRoot ? null : "etcdserver: permission denied";
  };
  switch (need.kind) {
    case "nothing":
      return null;
    case "user":
      return "nobody" in identity ? "etcdserver: user name is empty" : null;
    case "root":
      return asRoot();
    case "self":
      return "name" in identity && identity.name === need.name ? null : asRoot();
    case "holder":
      return (user?.roles.includes(need.role) ?? false) ? null : asRoot();
    case "keys": {
      if (need.wantsUser === true && "nobody" in identity) return "etcdserver: user name is empty";
      for (const access of need.accesses) {
        if (isRoot && access.ofLease === true) continue;
        if ("nobody" in identity) return "etcdserver: user name is empty";
        if (hasChanged) return "etcdserver: revision of auth store is old";
        if (isRoot) continue;
        if (user === undefined || !covers(user.permissions, access)) {
          return "etcdserver: permission denied";
        }
      }
      return null;
    }
  }
}

/** Returns whether every part of the range is covered by some permission. */
function covers(permissions: readonly Permission[], access: Access): boolean {
  const bounds = [access.begin, access.end];
  for (const { begin, end } of permissions) bounds.push(begin, end);
  const inside = [...new Set(bounds)].filter((at) => at >= access.begin && at <= access.end).sort();
  for (let i = 0; i + 1 < inside.length; i++) {
    const [from, to] = [inside[i]!, inside[i + 1]!];
    const isCovered = permissions.some(
      ({ begin, end, may }) => (may === "both" || may === access.to) && begin <= from && to <= end,
    );
    if (!isCovered) return false;
  }
  return true;
}
