/** The keys, values and loops that the suites share. */

export const VALUE: Buffer = Buffer.from("0123456789abcdef".repeat(16));

export const bytes = (text: string): Buffer => Buffer.from(text);

export const keyOf = (prefix: string, index: number): string =>
  `${prefix}${String(index).padStart(8, "0")}`;

export function prefixRange(prefix: string): { key: Buffer; rangeEnd: Buffer } {
  const rangeEnd = bytes(prefix);
  rangeEnd[rangeEnd.length - 1]!++;
  return { key: bytes(prefix), rangeEnd };
}

export function list<Item>(length: number, item: (index: number) => Item): Item[] {
  return Array.from({ length }, (_, index) => item(index));
}

/** Calls `work(0)` to `work(count - 1)`, at most `width` at a time. */
export async function repeat(
  count: number,
  width: number,
  work: (index: number) => PromiseLike<unknown>,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(list(Math.min(width, count), worker));
}
