import type { select } from "@kvorum/feature-kit";

/**
 * Whether a deletion lacks a bound. An unset variable makes a client send an empty bound or omit it,
 * and that must not widen the deletion.
 */
export function lacksBound({ prefix, from, to }: Parameters<typeof select>[0]): boolean {
  if ([prefix, from, to].some((bound) => bound?.length === 0)) return true;
  return prefix === undefined && (from === undefined || to === undefined);
}
