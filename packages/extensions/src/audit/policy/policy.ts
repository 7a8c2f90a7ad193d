/** Decides which requests are logged, and whether with a digest of their values. */

import type { Principal } from "@kvorum/server/extension";
import type { ByteText } from "@kvorum/store";
import { type AuditEvent, forEachAccess, type KeyAccess, type Verb } from "../event.ts";

export const LEVELS = ["none", "metadata", "digest"] as const;
export type Level = (typeof LEVELS)[number];

/** A null condition matches every request. */
export interface Rule {
  readonly level: Level;
  readonly users: ReadonlySet<string> | null;
  readonly verbs: ReadonlySet<Verb> | null;
  readonly prefixes: readonly ByteText[] | null;
}

export class Policy {
  readonly hasDigests: boolean;
  readonly #rules: readonly Rule[];

  constructor(rules: readonly Rule[] = []) {
    this.#rules = rules;
    this.hasDigests = rules.some(({ level }) => level === "digest");
  }

  /**
   * Whether the event is logged: a transaction is if any of its keys is. While the user is
   * undecided, returns true if that holds for some user.
   */
  selects(event: AuditEvent): boolean {
    if (this.#rules.length === 0) return !event.isRoutine;
    let isSelected = false;
    forEachAccess(event, (access, verb) => {
      isSelected ||= this.levelOf(event, access, verb) !== "none";
    });
    return isSelected;
  }

  /** The level of the first matching rule. While the user is undecided, the highest possible level. */
  levelOf(event: AuditEvent, access: KeyAccess, verb: Verb): Level {
    let level: Level = "none";
    for (const rule of this.#rules) {
      if (rule.verbs?.has(verb) === false || !matchesKeys(rule, access)) continue;
      if (rule.users !== null && event.principal === null) level = higher(level, rule.level);
      else if (matchesUser(rule, event.principal)) return higher(level, rule.level);
    }
    return higher(level, event.isRoutine || verb === "read" ? "none" : "metadata");
  }
}

function higher(a: Level, b: Level): Level {
  return LEVELS.indexOf(a) > LEVELS.indexOf(b) ? a : b;
}

/** "system" matches only the member itself, so that an account with that name cannot hide. */
function matchesUser({ users }: Rule, principal: Principal | null): boolean {
  if (users === null) return true;
  if (principal === null || !users.has(principal.user)) return false;
  return principal.user !== "system" || principal.auth === "internal";
}

/**
 * A range matches a rule that logs if it overlaps a prefix, but a `none` rule only if the prefix
 * contains it. Otherwise a wide deletion could hide under an excluded prefix.
 */
function matchesKeys({ prefixes, level }: Rule, { key, rangeEnd }: KeyAccess): boolean {
  if (prefixes === null) return true;
  if (key === null) return false;
  const isUnbounded = rangeEnd === "\0";
  return prefixes.some((prefix) => {
    if (!key.startsWith(prefix)) {
      return level !== "none" && key < prefix && (isUnbounded || rangeEnd > prefix);
    }
    if (level !== "none" || rangeEnd === "" || prefix === "") return true;
    return !isUnbounded && rangeEnd <= prefixEnd(prefix);
  });
}

/** The first key after those with the prefix, or "\0" if there is none. */
export function prefixEnd(prefix: ByteText): ByteText {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === "\xff") length--;
  if (length === 0) return "\0";
  return prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1);
}
