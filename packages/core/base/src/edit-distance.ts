/**
 * Whether at most `max` substitutions, insertions and deletions turn `a` into `b`. It is meant for a
 * small `max`, with which it rejects most strings after a few characters.
 */
export function isWithinEdits(a: string, b: string, max: number): boolean {
  if (Math.abs(a.length - b.length) > max) return false;
  const matches = (i: number, j: number, edits: number): boolean => {
    for (; i < a.length && a[i] === b[j]; i++) j++;
    if (i >= a.length || j >= b.length) return a.length - i + (b.length - j) <= edits;
    if (edits === 0) return false;
    return (
      matches(i + 1, j + 1, edits - 1) ||
      matches(i + 1, j, edits - 1) ||
      matches(i, j + 1, edits - 1)
    );
  };
  return matches(0, 0, max);
}
