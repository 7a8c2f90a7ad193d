/** Serializes long results incrementally. The generators run with `runSliced`. */

export function* listJson<Item>(
  items: readonly Item[],
  present: (item: Item) => readonly object[],
): Generator<void, string> {
  const parts: string[] = [];
  for (const item of items) {
    for (const element of present(item)) parts.push(JSON.stringify(element));
    yield;
  }
  return `[${parts.join(",")}]`;
}

export function* objectJson<Item>(
  items: readonly Item[],
  present: (item: Item) => readonly (readonly [name: string, value: object])[],
): Generator<void, string> {
  const parts: string[] = [];
  for (const item of items) {
    for (const [name, value] of present(item))
      parts.push(`${JSON.stringify(name)}:${JSON.stringify(value)}`);
    yield;
  }
  return `{${parts.join(",")}}`;
}
