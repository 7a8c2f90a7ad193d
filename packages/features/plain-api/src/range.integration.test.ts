import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { type PlainClient, type Sent, startWithApi } from "@kvorum/testkit/features";

/** Follows the Link header to the end. Keys and prefixes are returned as latin1 strings. */
async function listAll(api: PlainClient, query: string, sent: Sent = {}): Promise<string[]> {
  const bytes = (text: string, encoding: BufferEncoding) =>
    Buffer.from(text, encoding).toString("latin1");
  const items: string[] = [];
  for (let target: string | undefined = `range?${query}`; target !== undefined;) {
    const { json, headers, text } = await api.send(`GET /${target}`, sent);
    assert.ok(json.entries, text);
    for (const { key, keyBase64 } of json.entries)
      items.push(key ? bytes(key, "utf8") : bytes(keyBase64, "base64"));
    for (const prefix of json.prefixes) items.push(bytes(prefix, "utf8"));
    for (const prefix of json.prefixesBase64 ?? []) items.push(bytes(prefix, "base64"));
    target = /^<(.*)>; rel="next"$/.exec(String(headers.link))?.[1];
    assert.equal(target === undefined, json.cursor === null);
  }
  return items.sort();
}

const SEED = 20_261;

test(`listings agree with a model at every revision (seed ${SEED})`, async (t) => {
  const { api } = await startWithApi(t);
  const random = new SeededRandom(SEED);
  const word = (min: number, max: number) =>
    Array.from(
      { length: min + random.below(max - min + 1) },
      () => "ab//\0\xff"[random.below(6)],
    ).join("");
  const escaped = (text: string) =>
    Buffer.from(text, "latin1").toString("hex").replaceAll(/../g, "%$&");
  const keys = new Set<string>();
  const states = new Map<number, string[]>();
  for (let i = 0; i < 120; i++) {
    const isDeletion = keys.size > 0 && random.below(4) === 0;
    const key = isDeletion ? [...keys][random.below(keys.size)]! : word(1, 4);
    const { json } = await api.send(`${isDeletion ? "DELETE" : "PUT"} /keys?key=${escaped(key)}`);
    if (isDeletion) keys.delete(key);
    else keys.add(key);
    states.set(json.revision, [...keys]);
  }
  for (let i = 0; i < 80; i++) {
    const [revision, state] = [...states][random.below(states.size)]!;
    const [prefix, delimiter] = [word(0, 2), word(0, 2)];
    const collapse = (key: string) => {
      const at = delimiter === "" ? -1 : key.indexOf(delimiter, prefix.length);
      return at < 0 ? key : key.slice(0, at + delimiter.length);
    };
    const expected = [
      ...new Set(state.filter((key) => key.startsWith(prefix)).map(collapse)),
    ].sort();
    const query = `prefix=${escaped(prefix)}&delimiter=${escaped(delimiter)}&revision=${revision}&limit=${1 + random.below(20)}`;
    assert.deepEqual(await listAll(api, query), expected, query);
  }
});

test("all pages use one revision, and a compacted cursor can resume at the current revision", async (t) => {
  const { api } = await startWithApi(t);
  for (const key of ["a", "b", "c"]) await api.put(key, "old");
  const first = (await api.send("GET /range?limit=1&count=true&maxValueBytes=2")).json;
  assert.deepEqual([first.count, first.entries[0].size, first.entries[0].value], [3, 3, undefined]);
  const revision = await api.put("b", "new");
  const next = (cursor: string) => api.send(`GET /range?limit=1&cursor=${cursor}`);
  assert.equal((await next(first.cursor)).json.entries[0].value, "old");
  await api.send("POST /rpc/kv/compaction", { body: { revision } });
  const { json } = await next(first.cursor);
  assert.deepEqual([json.status, json.compactedAt], [410, revision]);
  assert.equal((await next(json.cursor)).json.entries[0].value, "new");
  assert.equal((await next("nonsense")).status, 400);
});

test("a listing skips a long run of deleted keys", async (t) => {
  const { api } = await startWithApi(t);
  for (let batch = 0; batch < 12; batch++) {
    const puts = Array.from({ length: 100 }, (_, i) => ({ put: `gone/${batch}/${i}`, value: "" }));
    await api.send("POST /txn", { body: { do: puts } });
  }
  await api.put("kept", "");
  assert.equal((await api.send("DELETE /range?prefix=gone/")).json.deleted, 1200);
  assert.deepEqual(await listAll(api, "delimiter=/"), ["kept"]);
});

test("deleting a range needs an explicit selection", async (t) => {
  const { api } = await startWithApi(t);
  for (const key of ["a/1", "a/2", "b"]) await api.put(key, "");
  for (const query of [
    "",
    "prefix=",
    "from=",
    "from=a&to=",
    "from=a",
    "to=b",
    "from=a&dryRun=true",
    "from=b&to=a",
    "prefix=&all=false",
  ]) {
    assert.equal((await api.send(`DELETE /range?${query}`)).status, 400, query);
  }
  for (const query of ["from=a/2&all=true", "from=a/2&to=c", "prefix=a&to=b"]) {
    assert.equal((await api.send(`DELETE /range?${query}&dryRun=true`)).json.deleted, 2, query);
  }
  assert.equal((await api.send("DELETE /range?prefix=a/&dryRun=true")).json.deleted, 2);
  assert.equal((await api.send("DELETE /range?prefix=a/&unchangedSince=2")).status, 412);
  assert.deepEqual(await listAll(api, ""), ["a/1", "a/2", "b"]);
  assert.deepEqual((await api.send("DELETE /range?prefix=a/&unchangedSince=3")).json, {
    revision: 5,
    deleted: 2,
  });
  assert.equal((await api.send("DELETE /range?all=true")).json.deleted, 1);
});
