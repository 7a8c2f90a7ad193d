/** A stable, time-sliced, bottom-up merge sort. */

import { SORT_SLICE_STEPS } from "./read-limits.ts";

/**
 * Sorts `items` by `compare` and returns the sorted array, which may be `items` itself or another
 * array.
 *
 * @param sliceSteps - the number of comparisons per slice. Use a lower value if `compare` is slower
 *   than comparing two numbers.
 * @param shouldYield - returns true to end a slice early. Useful if the cost of a comparison
 *   varies.
 */
export function* slicedSort(
  items: Uint32Array,
  compare: (a: number, b: number) => number,
  sliceSteps: number = SORT_SLICE_STEPS,
  shouldYield?: () => boolean,
): Generator<void, Uint32Array> {
  const { length } = items;
  let from: Uint32Array = items;
  let to: Uint32Array = new Uint32Array(length);
  let steps = 0;
  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(start + 2 * width, length);
      // Runs that are already in order, such as runs of equal items, need only one comparison.
      if (middle === end || (width > 2 && compare(from[middle - 1]!, from[middle]!) <= 0)) {
        for (let i = start; i < end; i++) to[i] = from[i]!;
        if (++steps % sliceSteps === 0 || shouldYield?.() === true) yield;
        continue;
      }
      let left = start;
      let right = middle;
      for (let i = start; i < end; i++) {
        const takesLeft =
          left < middle && (right === end || compare(from[left]!, from[right]!) <= 0);
        to[i] = takesLeft ? from[left++]! : from[right++]!;
        if (++steps % sliceSteps === 0 || shouldYield?.() === true) yield;
      }
    }
    [from, to] = [to, from];
  }
  return from;
}
