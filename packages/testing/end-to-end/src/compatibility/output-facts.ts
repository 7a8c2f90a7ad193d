/** Reduces output to the facts on which scripts depend. A release may add facts, but not lose any. */

import type { Finding } from "./comparison.ts";

export function missingFacts(before: readonly string[], after: readonly string[]): Finding[] {
  const kept = new Set(after);
  return [...new Set(before)]
    .filter((fact) => !kept.has(fact))
    .map((fact) => ({ text: `lost: ${fact}` }));
}

/** Returns the path and the type of each field. */
export function jsonFields(value: unknown, path = ""): string[] {
  if (Array.isArray(value))
    return [`${path} is an array`, ...value.flatMap((item) => jsonFields(item, `${path}[]`))];
  if (value === null) return [];
  if (typeof value !== "object") return [`${path} is a ${typeof value}`];
  return Object.entries(value).flatMap(([name, field]) => [
    `${path}.${name}`,
    ...jsonFields(field, `${path}.${name}`),
  ]);
}

/** Returns the headings of each table with their positions, because scripts select columns by position. */
export function tableColumns(text: string): string[] {
  return text.split("\n").flatMap((line) => {
    const cells = line
      .split(/[|\u2502]| {2,}/)
      .map((cell) => cell.trim())
      .filter(Boolean);
    const isHeading =
      cells.length > 1 && cells.every((cell) => /^[A-Z][A-Z\d /%-]*(?:\/s)?$/.test(cell));
    return isHeading ? cells.map((cell, i) => `column ${i + 1} is ${cell}`) : [];
  });
}

/** Returns the name and type of each metric, and the names of its labels. */
export function metricNames(text: string): string[] {
  return text.split("\n").flatMap((line) => {
    if (line.startsWith("#")) return line.match(/(?<=^# TYPE ).*/) ?? [];
    return (line.match(/(?<=[{,])\w+(?==")/g) ?? []).map(
      (label) => `${line.split("{")[0]}{${label}}`,
    );
  });
}

/** Kubernetes rejects any change to these fields, including an addition. */
const IMMUTABLE = /\.(?:selector|volumeClaimTemplates)$/;

/** Returns each value of a manifest. Items of a list are identified by their names, if they have any. */
export function manifestValues(value: unknown, path: string): string[] {
  if (typeof value !== "object" || value === null || IMMUTABLE.test(path))
    return [`${path} = ${JSON.stringify(value)}`];
  if (Array.isArray(value))
    return value.flatMap((item) => manifestValues(item, `${path}[${item?.name ?? ""}]`));
  return Object.entries(value).flatMap(([name, field]) => manifestValues(field, `${path}.${name}`));
}
