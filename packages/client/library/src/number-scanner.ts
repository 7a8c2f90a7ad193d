/** Finds the numbers of a JSON text that JSON.parse() may round, and describes their positions. */

/** Matches strings too, so that digits inside a string are not taken for a number. */
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * A number of at least 2^53 in a JSON text.
 *
 * @internal
 */
export interface LargeNumber {
  /** The position in the text. */
  readonly offset: number;
  /** The number as it appears in the text. */
  readonly digits: string;
  /** The rounded number, as JavaScript prints it. */
  readonly rounded: string;
  /** Identifies the rounded number together with its property path, which has no array indexes. */
  readonly atPath: string;
  /** Identifies `atPath` together with the content of the outermost enclosing array element. */
  readonly inElement: string;
  /** The application's object or array that contains the number. Null for a number at the top level. */
  readonly owner: object | null;
  /** For an item, this also identifies the array's content, because an edit can shift the items. */
  readonly property: string;
}

/** A position in a JSON document. */
interface Position {
  readonly value: unknown;
  /** Like `value`, but each number is replaced by its offset in the text. */
  readonly offsets: unknown;
  /** The corresponding part of the application's value. */
  readonly original: unknown;
  readonly path: number;
  readonly element: number | null;
}

const isLarge = (value: unknown): value is number =>
  typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER;

const childOf = (parent: unknown, name: string): unknown =>
  (parent as Record<string, unknown> | null | undefined)?.[name];

/**
 * The identifiers of numbers can be compared between the texts of one scanner.
 *
 * @internal
 */
export class NumberScanner {
  /** Numbers each distinct path and element, which keeps the identifiers short. */
  readonly #ids = new Map<string, number>();

  /** @param original - the application's value, which was decoded from `text` or encoded to it. */
  scan(text: string, original: unknown): LargeNumber[] {
    // Before Node.js 22, a reviver cannot see a number's digits. A second parse therefore reads a
    // copy of the text in which each number is replaced by its offset.
    const digitsAt = new Map<number, string>();
    const offsetText = replaceNumbers(text, (digits, offset) => {
      digitsAt.set(offset, digits);
      return String(offset);
    });
    const found: LargeNumber[] = [];
    const visit = (position: Position, owner: object | null, property: string): void => {
      const { value, offsets, original, path, element } = position;
      if (isLarge(value)) {
        const offset = offsets as number;
        const digits = digitsAt.get(offset)!;
        const [rounded, atPath] = [`${value}`, `${value} ${path}`];
        const inElement = `${atPath} ${element}`;
        found.push({ offset, digits, rounded, atPath, inElement, owner, property });
      }
      if (typeof value !== "object" || value === null) return;
      const parent = typeof original === "object" ? original : null;
      const hasLargeItems = Array.isArray(value) && value.some(isLarge);
      const prefix = hasLargeItems ? `${this.#idOf(JSON.stringify(value))} ` : "";
      for (const name of Object.keys(value))
        visit(this.#descend(position, name), parent, prefix + name);
    };
    const [value, offsets] = [JSON.parse(text), JSON.parse(offsetText)];
    visit({ value, offsets, original, path: -1, element: null }, null, "");
    return found;
  }

  #descend({ value, offsets, original, path, element }: Position, name: string): Position {
    const child = childOf(value, name);
    const isItem = Array.isArray(value);
    return {
      value: child,
      offsets: childOf(offsets, name),
      original: childOf(original, name),
      path: this.#idOf(isItem ? `${path}[]` : `${path}/${name}`),
      element: isItem ? (element ?? this.#idOf(JSON.stringify(child))) : element,
    };
  }

  #idOf(text: string): number {
    if (!this.#ids.has(text)) this.#ids.set(text, this.#ids.size);
    return this.#ids.get(text)!;
  }
}

/**
 * Replaces each number of a valid JSON text with the result of `replace`.
 *
 * @internal
 */
export function replaceNumbers(
  text: string,
  replace: (digits: string, offset: number) => string,
): string {
  return text.replace(STRING_OR_NUMBER, (token, offset: number) =>
    token.startsWith('"') ? token : replace(token, offset),
  );
}
