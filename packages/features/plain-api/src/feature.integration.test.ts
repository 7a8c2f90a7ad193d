import assert from "node:assert/strict";
import { test } from "node:test";
import {
  addApiFeature,
  jsonReply,
  jsonResponse,
  Problem,
  route,
  schema,
} from "@kvorum/feature-kit";
import type { Extension, ExtensionHost } from "@kvorum/server/extension";
import { basic, enableAuth, startWithApi } from "@kvorum/testkit/features";
import { kv } from "@kvorum/transport";
import { Validator } from "@seriousme/openapi-schema-validator";
import { plainApi } from "./extension.ts";

const NO_SHELF = { code: "NoShelf", status: 404, title: "Shelf not found", advice: "Add a book." };

function start(host: ExtensionHost): void {
  let lookups = 0;
  const getBook = route({
    id: "getBook",
    method: "GET",
    path: "/shelves/{shelf}/books/{name}",
    summary: "Read a book",
    query: {},
    responses: { 200: jsonResponse("The book", schema.ref("Book")) },
    async handle({ variables: [shelf, name], calls }) {
      lookups++;
      const { count } = await calls.call(kv.range, { key: Buffer.from(`${shelf}/${name}`) });
      if (count === 0) throw new Problem(NO_SHELF);
      return jsonReply(200, { name: String(name) });
    },
  });
  const resetLookups = route({
    id: "resetLookups",
    method: "DELETE",
    path: "/lookups",
    summary: "Reset the number of lookups",
    query: {},
    responses: { 200: jsonResponse("The old number", schema.object({ lookups: schema.integer })) },
    needsRoot: true,
    handle() {
      const reply = jsonReply(200, { lookups });
      lookups = 0;
      return reply;
    },
  });
  addApiFeature(host, {
    name: "books",
    routes: [getBook, resetLookups],
    schemas: { Book: schema.object({ name: schema.string }) },
    problems: [NO_SHELF],
  });
}

const books: Extension = {
  name: "books",
  flags: {},
  isEnabled: () => true,
  load: () => Promise.resolve({ start }),
};
const extensions = [plainApi, books];

test("a feature's routes, schemas and problems are part of the API", async (t) => {
  const { api } = await startWithApi(t, { extensions });
  await api.put("alice/a%2Fb", "x");
  assert.deepEqual((await api.send("GET /shelves/alice/books/a%2Fb")).json, { name: "a/b" });
  const { status, json } = await api.send("GET /shelves/bob/books/a");
  assert.deepEqual([status, json.code, json.title], [404, "NoShelf", "Shelf not found"]);
  assert.match((await api.send("GET /problems/NoShelf")).text, /Add a book/);
  assert.deepEqual((await api.send("DELETE /lookups")).json, { lookups: 2 });
  assert.deepEqual((await api.send("GET /me")).json.features, ["books"]);
  const document = (await api.send("GET /openapi.json")).json;
  assert.equal(document.paths["/shelves/{shelf}/books/{name}"].get.parameters.length, 2);
  assert.deepEqual(await new Validator().validate(document), { valid: true });
});

test("a feature's routes are authenticated and protected from other origins", async (t) => {
  const { api, etcd } = await startWithApi(t, { extensions });
  await enableAuth(etcd);
  const statusOf = async (line: string, headers = {}) => (await api.send(line, { headers })).status;
  const [alice, root] = [basic("alice", "secret"), basic("root", "pw")];
  assert.equal(await statusOf("GET /shelves/alice/books/a"), 401);
  assert.equal(await statusOf("GET /shelves/bob/books/a", alice), 403);
  assert.equal(await statusOf("DELETE /lookups", { authorization: "Bearer nonsense" }), 401);
  assert.equal(await statusOf("DELETE /lookups", alice), 403);
  assert.equal(await statusOf("DELETE /lookups", { ...root, origin: "http://localhost:1" }), 403);
  assert.equal(await statusOf("DELETE /lookups", root), 200);
});

test("a feature serves nothing while the plain API is off", async (t) => {
  const { api } = await startWithApi(t, { extensions, flags: ["--enable-plain-api=false"] });
  assert.equal((await api.send("DELETE /lookups")).status, 404);
});
