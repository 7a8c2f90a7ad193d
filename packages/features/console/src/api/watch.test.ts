import assert from "node:assert/strict";
import { test } from "node:test";
import { watch } from "./watch.ts";

const event = (name: string, data: object, id?: number) =>
  `${id === undefined ? "" : `id: ${id}\n`}event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
const put = (key: string) => ({ changes: [{ type: "put", key }] });

test("a watch resumes after its last whole revision, and stops at a compaction", async (t) => {
  const streams = [
    event("ready", { revision: 1 }, 1) +
      event("change", { revision: 2, ...put("a") }, 2) +
      event("change", { revision: 3, more: true, ...put("b") }),
    event("change", { revision: 3, more: true, ...put("b") }) +
      event("change", { revision: 3, changes: [{ keyBase64: "/w==" }] }, 3) +
      event("problem", { code: "NoLeader", status: 503 }),
    event("problem", { code: "Compacted", status: 410 }),
  ];
  const resumedFrom: (string | null)[] = [];
  t.mock.method(globalThis, "fetch", async (_url: string, { headers }: RequestInit) => {
    resumedFrom.push(new Headers(headers).get("Last-Event-ID"));
    return new Response(streams.shift());
  });
  t.mock.method(globalThis, "setTimeout", (callback: () => void) => queueMicrotask(callback));
  const received: string[][] = [];
  const watching = watch(
    { prefix: "" },
    { onChanges: (changes) => received.push(changes.map(({ key }) => key)) },
    new AbortController().signal,
  );
  await assert.rejects(watching, { code: "Compacted" });
  assert.deepEqual(received, [["a"], ["b", "\udcff"]]);
  assert.deepEqual(resumedFrom, [null, "2", "3"]);
});
