/** Formats sizes to match the recorded output of etcdctl and etcdutl. */

const SIZE_UNITS = ["B", "kB", "MB", "GB", "TB", "PB", "EB"] as const;

/** A size in bytes with a decimal unit: `7 B`, `9.9 kB`, `37 kB`, `2.1 GB`. */
export function formatSize(sizeBytes: number): string {
  if (sizeBytes < 10) return `${sizeBytes} B`;
  let exponent = 0;
  for (let rest = sizeBytes; rest >= 1000 && exponent < SIZE_UNITS.length - 1; rest /= 1000) {
    exponent++;
  }
  const rounded = Math.floor((sizeBytes / 1000 ** exponent) * 10 + 0.5) / 10;
  const shown = rounded < 10 ? rounded.toFixed(1) : roundHalfEven(rounded).toString();
  return `${shown} ${SIZE_UNITS[exponent]}`;
}

/** Parses a size such as `512MiB`, `2GB` or `1000000`. Returns null if it is invalid. */
export function parseSize(text: string): number | null {
  const match = /^(\d+(?:\.\d+)?) ?(?:([KMGT])(i?))?B?$/i.exec(text);
  if (match === null) return null;
  const [, amount, unit = "", binary] = match;
  const exponent = unit === "" ? 0 : "KMGT".indexOf(unit.toUpperCase()) + 1;
  return Number(amount) * (binary ? 1024 : 1000) ** exponent;
}

/** Go prints 20.5 as 20 and 21.5 as 22. */
function roundHalfEven(value: number): number {
  const floor = Math.floor(value);
  const rest = value - floor;
  if (rest !== 0.5) return Math.round(value);
  return floor % 2 === 0 ? floor : floor + 1;
}
