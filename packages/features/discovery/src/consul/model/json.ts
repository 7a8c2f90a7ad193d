/** Serializes long results incrementally. The generators run with `runSliced`. */

/** Yielding costs as much as serializing a small item. */
const STEP_LENGTH = 4096;
/** An item may also be expensive to filter. */
const STEP_ITEMS = 8;

/** Joins the JSON that `present` returns for the items, with commas. */
export function* joinJson<Item>(
  items: readonly Item[],
  present: (item: Item) => readonly string[],
): Generator<void, string> {
  const parts: string[] = [];
  let [count, length] = [0, 0];
  for (const item of items) {
    for (const part of present(item)) {
      parts.push(part);
      length += part.length;
    }
    if (length < STEP_LENGTH && ++count < STEP_ITEMS) continue;
    count = length = 0;
    yield;
  }
  return parts.join(",");
}

export function* listJson<Item>(
  items: readonly Item[],
  present: (item: Item) => readonly object[],
): Generator<void, string> {
  return `[${yield* joinJson(items, (item) => present(item).map((one) => JSON.stringify(one)))}]`;
}

export function* objectJson<Item>(
  items: readonly Item[],
  present: (item: Item) => readonly (readonly [name: string, value: object])[],
): Generator<void, string> {
  const members = (item: Item): string[] =>
    present(item).map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`);
  return `{${yield* joinJson(items, members)}}`;
}
