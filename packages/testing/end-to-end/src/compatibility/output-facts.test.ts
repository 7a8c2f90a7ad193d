import assert from "node:assert/strict";
import { test } from "node:test";
import {
  jsonFields,
  manifestValues,
  metricNames,
  missingFacts,
  tableColumns,
} from "./output-facts.ts";

function check<Output>(
  name: string,
  factsOf: (output: Output) => string[],
  before: Output,
  extended: Output,
  broken: Output[],
) {
  test(`${name} may be extended, but not changed`, () => {
    const lost = (after: Output) => missingFacts(factsOf(before), factsOf(after));
    assert.deepEqual(lost(extended), []);
    for (const after of broken) assert.notDeepEqual(lost(after), [], JSON.stringify(after));
  });
}

check<object>("JSON", jsonFields, { a: [{ b: 1 }] }, { a: [{ b: 2, c: 3 }] }, [
  { a: [{ b: "1" }] },
  { a: [{ c: 1 }] },
  { a: { b: 1 } },
]);
check("a table", tableColumns, "ID  DB SIZE\n1  2", "| ID | DB SIZE | NEW |", [
  "ID  NEW  DB SIZE",
  "ID  SIZE",
]);
check("a metric", metricNames, '# TYPE m gauge\nm{a="1"} 1', '# TYPE m gauge\nm{b="1",a="2"} 2', [
  '# TYPE m counter\nm{a="1"} 1',
  "# TYPE m gauge\nm 1",
]);
check<object>(
  "a manifest",
  (value) => manifestValues(value, ""),
  { selector: { a: 1 }, args: ["x"] },
  { selector: { a: 1 }, args: ["y", "x"] },
  [
    { selector: { a: 1, b: 1 }, args: ["x"] },
    { selector: { a: 1 }, args: ["y"] },
  ],
);
