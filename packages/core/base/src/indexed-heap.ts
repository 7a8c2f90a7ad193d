export interface HeapItem {
  /** The item's index in its heap, which the heap maintains. */
  position: number;
}

/** A binary min-heap that removes any item in logarithmic time. An item's order must not change in it. */
export class IndexedHeap<Item extends HeapItem> {
  /** The children of the item at `i` are at `2 * i + 1` and `2 * i + 2`. */
  protected readonly items: Item[] = [];
  readonly #isBefore: (a: Item, b: Item) => boolean;

  constructor(isBefore: (a: Item, b: Item) => boolean) {
    this.#isBefore = isBefore;
  }

  get size(): number {
    return this.items.length;
  }

  get first(): Item | null {
    return this.items.length === 0 ? null : this.items[0]!;
  }

  push(item: Item): void {
    this.#siftUp(item, this.items.length);
  }

  /** Removes and returns the first item. The heap must not be empty. */
  pop(): Item {
    const first = this.items[0]!;
    this.remove(first);
    return first;
  }

  /** Removes an item, which must be in the heap. */
  remove(item: Item): void {
    const last = this.items.pop()!;
    if (last === item) return;
    this.#siftUp(last, item.position);
    this.#siftDown(last, last.position);
  }

  #siftUp(item: Item, position: number): void {
    while (position > 0) {
      const parent = (position - 1) >> 1;
      if (!this.#isBefore(item, this.items[parent]!)) break;
      this.#set(position, this.items[parent]!);
      position = parent;
    }
    this.#set(position, item);
  }

  #siftDown(item: Item, position: number): void {
    const { items } = this;
    for (let child = 2 * position + 1; child < items.length; child = 2 * position + 1) {
      if (child + 1 < items.length && this.#isBefore(items[child + 1]!, items[child]!)) child++;
      if (!this.#isBefore(items[child]!, item)) break;
      this.#set(position, items[child]!);
      position = child;
    }
    this.#set(position, item);
  }

  #set(position: number, item: Item): void {
    this.items[position] = item;
    item.position = position;
  }
}
