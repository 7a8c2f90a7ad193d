/** Decides whether a user's roles permit an access, as a member does, and finds the fix if they do not. */

import { bytesToLatin1, OPEN_END, shellWord, textToBytes } from "@kvorum/base";
import { type KeyAndRangeEnd, ofKey, ofPrefix, toRequest } from "@kvorum/feature-kit";
import { type Permission, rangeId, unionOf } from "./model.ts";

export interface Question {
  readonly user: string;
  readonly access: "read" | "write";
  readonly key: string;
  readonly isPrefix: boolean;
}

export interface RolePermission extends Permission {
  readonly role: string;
}

export type Explanation =
  /** Several adjacent permissions can cover a prefix together. */
  | { readonly isPermitted: true; readonly permissions: readonly RolePermission[] }
  | {
      readonly isPermitted: false;
      readonly nearest: RolePermission | null;
      readonly commands: readonly string[];
    };

/** @param roles - the user's roles, without `root`. */
export function explain(
  question: Question,
  roles: readonly string[],
  all: readonly RolePermission[],
): Explanation {
  const key = textToBytes(question.key);
  const range = toRequest(question.isPrefix ? ofPrefix(key) : ofKey(key));
  const { start, end } = spanOf(range);
  const usable = all.filter(
    ({ access, key }) => key.length > 0 && [question.access, "readwrite"].includes(access),
  );
  const permissions: RolePermission[] = [];
  for (let covered = start; covered < end; covered = spanOf(permissions.at(-1)!).end) {
    const next = best(
      usable.filter((one) => spanOf(one).start <= covered && covered < spanOf(one).end),
      (one) => spanOf(one).end,
    );
    if (next === null) return denial(question, range, roles, all);
    permissions.push(next);
  }
  return { isPermitted: true, permissions };
}

function denial(
  { user, access, key, isPrefix }: Question,
  range: KeyAndRangeEnd,
  roles: readonly string[],
  all: readonly RolePermission[],
): Explanation {
  const { start, end } = spanOf(range);
  const nearest = best(all, (one) => {
    const span = spanOf(one);
    if (span.start <= start && end <= span.end) return Number.POSITIVE_INFINITY;
    let shared = 0;
    while (shared < start.length && start[shared] === span.start[shared]) shared++;
    return shared;
  });
  // A role that is named after the user is the least likely to be shared with other users.
  const role = roles.includes(user) ? user : (nearest?.role ?? roles[0] ?? user);
  // A grant replaces the role's permission for the same range.
  const replaced = all.find((one) => one.role === role && rangeId(one) === rangeId(range));
  const command = (name: string, ...words: string[]): string =>
    [
      `etcdctl ${name}`,
      ...(words.some((word) => word.startsWith("-")) ? ["--"] : []),
      ...words.map(shellWord),
    ].join(" ");
  const commands = [
    ...(roles.length === 0
      ? [command("role add", role), command("user grant-role", user, role)]
      : []),
    command(
      `role grant-permission${isPrefix ? " --prefix" : ""}`,
      role,
      unionOf(access, replaced?.access ?? access),
      key,
    ),
  ];
  return { isPermitted: false, nearest, commands };
}

/** Returns the keys as latin1 strings, with an exclusive end. */
function spanOf({ key, rangeEnd }: KeyAndRangeEnd): { start: string; end: string } {
  const [start, end] = [bytesToLatin1(key), bytesToLatin1(rangeEnd)];
  return { start, end: end === "" ? `${start}\0` : end === "\0" ? OPEN_END : end };
}

/** Returns the first item with the highest score. */
function best<Item>(items: readonly Item[], scoreOf: (item: Item) => number | string): Item | null {
  return items.reduce<Item | null>(
    (top, one) => (top === null || scoreOf(one) > scoreOf(top) ? one : top),
    null,
  );
}
